//! Why an identity is not shown or not stored.

schema::messages! {
    portrait_list_size(most, given): "one file has the portraits of 1 to {most} residents, and the list has {given}",
        zh: "一个文件可含 1 至 {most} 位居民的画像，名单上有 {given} 位";
    portrait_list_unknown(): "nobody on the list is known, or yours to see", zh: "名单上没有您可以查看的居民";
    identity_document_invalid(): "this is no valid document number", zh: "证件号码无效";
    identity_birth_invalid(): "this is no valid day of birth: write YYYY-MM-DD", zh: "出生日期无效，请写成 1940-05-12";
    identity_telephone_invalid(): "this is no valid telephone number", zh: "电话号码无效";
    identity_bank_account_invalid(): "this is no valid bank account", zh: "银行账号无效";
    outside_regions_by_key(account, whom, area) as outside_regions: "{account} sees nobody {whom} in {area}",
        zh: "您的辖区内没有这位居民。";
    identity_restricted(resident): "{resident} is restricted: in an emergency, break the glass",
        zh: "此人已被限制处理。如遇紧急情况，请使用紧急查阅。";
    identity_email_invalid(): "this is no valid e-mail address", zh: "电子邮箱无效";
}
