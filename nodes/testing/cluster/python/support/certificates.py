"""Certificates as a site's authority would issue them."""

import datetime

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

SERVER, CLIENT = ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH


def issue(stem, name, by=None, use=None, days=90):
    """Writes `stem`.crt and .key, and returns both. `by` is the issuer's pair; without `use` it is an authority."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.datetime.now(datetime.UTC)
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    draft = x509.CertificateBuilder(
        by[0].subject if by else subject, subject, key.public_key(), x509.random_serial_number(),
        now - datetime.timedelta(days=10), now + datetime.timedelta(days=days),
    ).add_extension(x509.BasicConstraints(ca=use is None, path_length=None), critical=True)
    if use:
        draft = draft.add_extension(x509.SubjectAlternativeName([x509.DNSName(name)]), critical=False)
        draft = draft.add_extension(x509.ExtendedKeyUsage([use]), critical=False)
    certificate, pem = draft.sign(by[1] if by else key, hashes.SHA256()), serialization.Encoding.PEM
    stem.with_suffix(".key").write_bytes(
        key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    stem.with_suffix(".crt").write_bytes(certificate.public_bytes(pem))
    return certificate, key


def authority_of(cluster_file):
    text = cluster_file.read_bytes()
    return x509.load_pem_x509_certificate(text), serialization.load_pem_private_key(text, None)
