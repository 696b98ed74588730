//! A small provider that signs with ES256, and the examples of RFC 7515.

use super::*;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _};
use serde_json::json;

const NOW_S: i64 = 1_800_000_000;

struct Issuer {
    key: EcdsaKeyPair,
    random: SystemRandom,
}

impl Issuer {
    fn new() -> Self {
        let random = SystemRandom::new();
        let algorithm = &ECDSA_P256_SHA256_FIXED_SIGNING;
        let document = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
        Self {
            key: EcdsaKeyPair::from_pkcs8(algorithm, document.as_ref(), &random).unwrap(),
            random,
        }
    }

    fn keys(&self) -> Keys {
        let point = self.key.public_key().as_ref();
        let (x, y) = (BASE64.encode(&point[1..33]), BASE64.encode(&point[33..]));
        let own = json!({ "kty": "EC", "crv": "P-256", "kid": "k1", "use": "sig", "x": x, "y": y });
        let unknown = json!({ "kty": "OKP", "crv": "Ed25519", "x": 7 });
        Keys::read(&json!({ "keys": [unknown, own] }).to_string()).unwrap()
    }

    fn sign(&self, header: &Value, claims: &Value) -> String {
        let part = |part: &Value| BASE64.encode(part.to_string());
        let signed = format!("{}.{}", part(header), part(claims));
        let signature = self.key.sign(&self.random, signed.as_bytes()).unwrap();
        format!("{signed}.{}", BASE64.encode(signature))
    }
}

fn claims() -> Value {
    json!({
        "iss": "https://idp/realms/bureau", "aud": "hearth", "sub": "7", "exp": NOW_S + 300, "nonce": "n1",
        "preferred_username": "Wang.Fang", "name": "王芳", "groups": ["/care"], "amr": ["pwd", "mfa"],
    })
}

fn provider() -> Provider {
    Provider::new("https://idp/realms/bureau", "hearth")
}

/// What is said of a token whose claims are changed so; a claim that is null is left out.
fn said(changed: &Value) -> String {
    let issuer = Issuer::new();
    let mut claims = claims();
    for (name, value) in changed.as_object().unwrap() {
        if value.is_null() {
            claims.as_object_mut().unwrap().remove(name);
        } else {
            claims[name] = value.clone();
        }
    }
    let token = issuer.sign(&json!({ "alg": "ES256", "kid": "k1" }), &claims);
    let identity = verify(&token, &issuer.keys(), &provider(), "n1", NOW_S, None);
    identity.map_or_else(|refused| refused.to_string(), |identity| identity.name)
}

#[test]
fn a_token_says_who_somebody_is() {
    let issuer = Issuer::new();
    let token = issuer.sign(&json!({ "alg": "ES256", "kid": "k1" }), &claims());
    let identity = verify(&token, &issuer.keys(), &provider(), "n1", NOW_S, None).unwrap();
    assert_eq!(
        identity,
        Identity {
            ends_s: NOW_S + 360,
            subject: "https://idp/realms/bureau#7".to_owned(),
            name: "wang.fang".to_owned(),
            title: "王芳".to_owned(),
            groups: vec!["/care".to_owned()],
            second_factor: true,
        }
    );
    let mut provider = provider();
    provider.groups_claim = "realm_access.roles".to_owned();
    provider.strong_acr = vec!["gold".to_owned()];
    let mut claims = claims();
    provider.name_claim = "user.login".to_owned();
    claims["user"] = json!({ "login": "li.na" });
    claims["realm_access"] = json!({ "roles": ["doctor", "x"] });
    (claims["acr"], claims["amr"]) = (json!("gold"), json!(["pwd"]));
    let token = issuer.sign(&json!({ "alg": "ES256" }), &claims);
    let identity = verify(&token, &issuer.keys(), &provider, "", NOW_S, None).unwrap();
    assert_eq!((identity.groups.len(), identity.second_factor), (2, true));
    assert_eq!(identity.name, "li.na");
}

#[test]
fn a_refusal_says_what_came_and_what_was_wanted() {
    for (changed, expected) in [
        (json!({}), "wang.fang"),
        (
            json!({ "aud": "account" }),
            "aud is \"account\", wanted \"hearth\": add an audience mapper at the provider",
        ),
        (json!({ "aud": null }), "the ID token has no aud: add an audience mapper at the provider"),
        (
            json!({ "aud": ["account", "hearth"] }),
            "the ID token has no azp: let the provider put it into the ID token",
        ),
        (json!({ "aud": ["account", "hearth"], "azp": "hearth" }), "wang.fang"),
        (
            json!({ "azp": "mail" }),
            "azp is \"mail\", wanted \"hearth\": this token was made for another application",
        ),
        (
            json!({ "iss": "https://idp/realms/bureau/" }),
            "iss is \"https://idp/realms/bureau/\", wanted \"https://idp/realms/bureau\": write the issuer as the \
             provider does, to the last slash",
        ),
        (
            json!({ "nonce": "n2" }),
            "nonce is \"n2\", wanted \"n1\": this answers another sign-in: begin again",
        ),
        (json!({ "exp": NOW_S - 59 }), "wang.fang"),
        (
            json!({ "exp": NOW_S - 60 }),
            "the ID token ended 60 s ago: sign in again; if this was at once, compare the clocks",
        ),
        (
            json!({ "exp": null }),
            "the ID token has no exp: let the provider put it into the ID token",
        ),
        (json!({ "nbf": NOW_S + 60 }), "wang.fang"),
        (
            json!({ "nbf": NOW_S + 61 }),
            "the ID token holds in 61 s only: compare the clocks of the provider and of this node",
        ),
        (
            json!({ "sub": null }),
            "the ID token has no sub: let the provider put it into the ID token",
        ),
    ] {
        assert_eq!(said(&changed), expected, "{changed}");
    }
}

#[test]
fn what_the_provider_did_not_sign_is_nothing() {
    let (issuer, other) = (Issuer::new(), Issuer::new());
    let check =
        |token: &str| verify(token, &issuer.keys(), &provider(), "n1", NOW_S, None).unwrap_err();
    let header = json!({ "alg": "ES256", "kid": "k1" });
    assert_eq!(check(&other.sign(&header, &claims())), Refused::Signature);
    let token = issuer.sign(&header, &claims());
    let (signed, signature) = token.rsplit_once('.').unwrap();
    let (head, _) = signed.split_once('.').unwrap();
    let forged = BASE64.encode(claims().to_string().replace("Wang", "Chen"));
    assert_eq!(check(&format!("{head}.{forged}.{signature}")), Refused::Signature);
    assert_eq!(check(&format!("{signed}.")), Refused::Signature);
    let unsigned = check(&issuer.sign(&json!({ "alg": "none", "kid": "k1" }), &claims()));
    assert!(matches!(&unsigned, Refused::Form(why) if why.contains("`none`")), "{unsigned}");
    for name in ["HS256", "RS512"] {
        let token = issuer.sign(&json!({ "alg": name, "kid": "k1" }), &claims());
        assert_eq!(check(&token), Refused::Algorithm(name.to_owned()));
    }
    let rsa = issuer.sign(&json!({ "alg": "RS256", "kid": "k1" }), &claims());
    assert!(
        matches!(check(&rsa), Refused::UnknownKey { algorithm: "RS256", .. }),
        "one key, one algorithm"
    );
    let newer = issuer.sign(&json!({ "alg": "ES256", "kid": "k2" }), &claims());
    assert!(check(&newer).to_string().contains("with the id \"k2\": fetch them again"));
    let critical = issuer.sign(&json!({ "alg": "ES256", "crit": ["b64"] }), &claims());
    assert!(matches!(check(&critical), Refused::Form(_)));
    for wrong in ["", "a.b", "a.b.c.d", "ä.ö.ü", &"x".repeat(BYTES_MAX + 1)] {
        assert!(matches!(check(wrong), Refused::Form(_)), "{wrong:.20}");
    }
}

/// Their keys have signed, so that the first thing wrong with them is a claim.
#[test]
fn the_examples_of_rfc_7515_are_signed_well() {
    let rsa = json!({ "kty": "RSA", "e": "AQAB", "n": "ofgWCuLjybRlzo0tZWJjNiuSfb4p4fAkd_wWJcyQoTbji9k0l8W26mPddxHmfHQp-Vaw-4qPCJrcS2mJPMEzP1Pt0Bm4d4QlL-yRT-SFd2lZS-pCgNMsD1W_YpRPEwOWvG6b32690r2jZ47soMZo9wGzjb_7OMg0LOL-bSf63kpaSHSXndS5z5rexMdbBYUsLA9e-KXBdQOS-UTo7WTBEMa2R2CapHg665xsmtdVMTBQY4uDZlxvb3qCo5ZwKh9kG4LT6_I5IhlJH7aGhyxXFvUK-DWNmoudF8NAco9_h9iaGNj8q2ethFkMLs91kzk2PAcDTW9gb54h4FRWyuXpoQ" });
    let ec = json!({ "kty": "EC", "crv": "P-256", "x": "f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU", "y": "x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0" });
    let mut signed = rsa.clone();
    signed["n"] = json!(
        BASE64.encode([vec![0], BASE64.decode(rsa["n"].as_str().unwrap()).unwrap()].concat())
    );
    let with_sign_byte = Keys::read(&json!({ "keys": [signed, ec] }).to_string()).unwrap();
    let keys = Keys::read(&json!({ "keys": [rsa, ec] }).to_string()).unwrap();
    let claims = "eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ";
    let by_rsa = "cC4hiUPoj9Eetdgtv3hF80EGrhuB__dzERat0XF9g2VtQgr9PJbu3XOiZj5RZmh7AAuHIm4Bh-0Qc_lF5YKt_O8W2Fp5jujGbds9uJdbF9CUAr7t1dnZcAcQjbKBYNX4BAynRFdiuB--f_nZLgrnbyTyWzO75vRK5h6xBArLIARNPvkSjtQBMHlb1L07Qe7K0GarZRmB_eSN9383LcOLn6_dO--xi12jzDwusC-eOkHWEsqtFZESc6BfI7noOPqvhJ1phCnvWh6IeYI2w9QOYEUipUTI8np6LbgGY9Fs98rqVt5AXLIhWkWywlVmtVrBp0igcN_IoypGlUPQGe77Rw";
    let by_ec =
        "DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q";
    for (header, signature) in [("eyJhbGciOiJSUzI1NiJ9", by_rsa), ("eyJhbGciOiJFUzI1NiJ9", by_ec)] {
        let token = format!("{header}.{claims}.{signature}");
        for keys in [&keys, &with_sign_byte] {
            let refused = verify(&token, keys, &provider(), "", NOW_S, None).unwrap_err();
            assert!(matches!(refused, Refused::Differs { claim: "iss", .. }), "{refused}");
        }
    }
}

#[test]
fn keys_that_are_none_are_refused() {
    for (jwks, said) in [
        ("", "EOF"),
        ("{}", "missing field `keys`"),
        ("{\"keys\":[]}", "no key for RS256 or ES256"),
    ] {
        assert!(Keys::read(jwks).unwrap_err().to_string().contains(said), "{jwks}");
    }
    let sealing = json!({ "keys": [{ "kty": "RSA", "use": "enc", "n": "AQAB", "e": "AQAB" }] });
    assert!(Keys::read(&sealing.to_string()).is_err());
}

#[test]
fn userinfo_adds_only_the_profile_of_the_same_subject() {
    let issuer = Issuer::new();
    let bare = json!({ "iss": claims()["iss"], "aud": "hearth", "sub": "7", "exp": NOW_S + 300 });
    let token = issuer.sign(&json!({ "alg": "ES256" }), &bare);
    let with =
        |info: &Value| verify(&token, &issuer.keys(), &provider(), "", NOW_S, info.as_object());
    let mut info = claims();
    let identity = with(&info).unwrap();
    assert_eq!((identity.name.as_str(), identity.groups[0].as_str()), ("wang.fang", "/care"));
    assert!(!identity.second_factor, "only the signed token says how somebody authenticated");
    info["sub"] = json!("8");
    assert!(matches!(with(&info), Err(Refused::Differs { claim: "sub", .. })));
}

#[test]
fn any_user_name_gives_an_account_name() {
    assert_eq!(said(&json!({ "preferred_username": "MZJ\\WangFang" })), "wangfang@mzj");
    let [one, namesake] =
        ["7", "8"].map(|sub| said(&json!({ "preferred_username": "王芳", "sub": sub })));
    assert!(one != namesake && one.starts_with("user-") && access::is_account_name(&one), "{one}");
}
