//! Why a sign-in fails.

schema::messages! {
    wrong_password() as unauthenticated: "name and password do not belong together", zh: "账号或密码不对。";
}
