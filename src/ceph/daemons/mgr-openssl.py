"""OpenSSL (pyOpenSSL) for ceph-mgr, where the one of the system cannot be loaded.

It stands on `cryptography`, which is written in Rust. Python 3.13 (Debian 13) loads that into no interpreter but the
first, and each module of a manager has another: the dashboard could neither make nor check a certificate. This file
comes before the real one in the path: it hands over to that where it can be loaded, and does by Python's own `ssl` and
the program `openssl` what mgr_util.py asks of it where it cannot.
"""

import importlib.machinery
import importlib.util
import os
import re
import ssl
import subprocess
import sys
import tempfile
import time

_here = os.path.dirname(os.path.abspath(__file__))


def _real():
    """The system's OpenSSL, loaded under this name; None where there is none or it refuses to be loaded."""
    path = [entry for entry in sys.path if os.path.abspath(entry) != _here]
    spec = importlib.machinery.PathFinder.find_spec("OpenSSL", path)
    if spec is None or spec.loader is None:
        return None
    own = sys.modules.get("OpenSSL")
    module = importlib.util.module_from_spec(spec)
    sys.modules["OpenSSL"] = module
    try:
        spec.loader.exec_module(module)
        return module
    except ImportError:
        for name in [name for name in sys.modules if name == "OpenSSL" or name.startswith("OpenSSL.")]:
            del sys.modules[name]
        if own is not None:
            sys.modules["OpenSSL"] = own
        return None


class Error(Exception):
    """What is given is no certificate or key, or they do not belong together."""


_short = {
    "countryName": "C",
    "stateOrProvinceName": "ST",
    "localityName": "L",
    "organizationName": "O",
    "organizationalUnitName": "OU",
    "commonName": "CN",
}


def _text(pem):
    return pem.decode("ascii") if isinstance(pem, bytes) else pem


def _with_file(text, use):
    """Python reads certificates from files alone."""
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(text)
        file.flush()
        try:
            return use(file.name)
        except (ssl.SSLError, OSError, ValueError) as error:
            raise Error(str(error)) from error


class _Name:
    """A subject or issuer: its parts are attributes."""

    def get_components(self):
        return [(name.encode(), value.encode()) for name, value in vars(self).items()]


class X509Req:
    def __init__(self):
        self._subject = _Name()

    def get_subject(self):
        return self._subject


class PKey:
    def __init__(self, pem=None):
        self.pem = pem
        self._bits = 2048

    def generate_key(self, _kind, bits):
        self._bits = bits

    def check(self):
        return True


class X509:
    def __init__(self, pem=None):
        self.pem = pem
        self._subject = _Name()
        self._seconds = 0
        if pem is not None:
            self._facts = _with_file(pem, ssl._ssl._test_decode_cert)

    def get_subject(self):
        return self._subject

    def set_subject(self, name):
        self._subject = name

    def set_issuer(self, _name):
        """It signs itself."""

    def set_serial_number(self, _number):
        """openssl takes a random one."""

    def set_pubkey(self, _key):
        """That of the key that signs."""

    def gmtime_adj_notBefore(self, _seconds):
        """From now on."""

    def gmtime_adj_notAfter(self, seconds):
        self._seconds = seconds

    def sign(self, key, digest):
        subject = "".join("/%s=%s" % (name, re.sub(r"([\\/+])", r"\\\1", value)) for name, value in vars(self._subject).items())
        words = ["openssl", "req", "-x509", "-newkey", "rsa:%d" % key._bits, "-nodes", "-" + digest, "-subj", subject]
        # A snap has no openssl.cnf where openssl looks.
        words += ["-config", "/dev/null"]
        days = ["-days", str(self._seconds // 86400), "-keyout", "/dev/stdout"]
        made = subprocess.run(words + days, check=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True).stdout
        blocks = re.findall(r"-----BEGIN .*?-----END [A-Z ]+-----\n", made, re.DOTALL)
        self.pem = next(block for block in blocks if "CERTIFICATE" in block)
        key.pem = next(block for block in blocks if "PRIVATE KEY" in block)

    def get_notAfter(self):
        end = ssl.cert_time_to_seconds(self._facts["notAfter"])
        return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(end)).encode()

    def has_expired(self):
        return ssl.cert_time_to_seconds(self._facts["notAfter"]) < time.time()

    def get_issuer(self):
        issuer = _Name()
        for parts in self._facts["issuer"]:
            for name, value in parts:
                setattr(issuer, _short.get(name, name), value)
        return issuer


class Context:
    """Takes a certificate and its key, and finds out whether they belong together."""

    def __init__(self, _method):
        self._certificate = self._key = ""

    def use_certificate(self, certificate):
        self._certificate = certificate.pem

    def use_privatekey(self, key):
        self._key = key.pem

    def use_certificate_file(self, path, _kind=1):
        with open(path) as file:
            self._certificate = file.read()

    def use_privatekey_file(self, path, _kind=1):
        with open(path) as file:
            self._key = file.read()

    def check_privatekey(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        _with_file(self._certificate + "\n" + self._key, context.load_cert_chain)


def _load_privatekey(_kind, pem):
    if "PRIVATE KEY-----" not in _text(pem):
        raise Error("no private key in PEM")
    return PKey(_text(pem))


class crypto:
    Error = Error
    FILETYPE_PEM = 1
    TYPE_RSA = 6
    PKey = PKey
    X509 = X509
    X509Req = X509Req
    load_certificate = staticmethod(lambda _kind, pem: X509(_text(pem)))
    load_privatekey = staticmethod(_load_privatekey)
    dump_certificate = staticmethod(lambda _kind, certificate: certificate.pem.encode())
    dump_privatekey = staticmethod(lambda _kind, key: key.pem.encode())


class SSL:
    Error = Error
    Context = Context
    TLSv1_METHOD = 4
    TLS_METHOD = 7


_real()
