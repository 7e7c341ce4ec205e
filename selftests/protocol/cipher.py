# SPDX-License-Identifier: GPL-2.0
"""Noise_NNpsk0_25519_ChaChaPoly_SHA256 and the records of TLS 1.3. This file follows the Noise specification and RFC 8446, and
shares no code with DST. The primitives are those of OpenSSL, which DST does not use."""
import hashlib
import hmac
import os
from ctypes import CDLL, byref, c_int, c_size_t, c_void_p, create_string_buffer

from codec import APPLICATION_DATA, MAX_TEXT, RECORD_HEAD, expect

TAG = 16
EVP_PKEY_X25519, EVP_CTRL_AEAD_GET_TAG, EVP_CTRL_AEAD_SET_TAG = 1034, 0x10, 0x11
openssl = CDLL("libcrypto.so.3")


def pointer(name, *arguments):
    function = getattr(openssl, name)
    function.restype = c_void_p
    return c_void_p(function(*arguments))


def x25519(private: bytes, public: bytes = (9).to_bytes(32, "little")) -> bytes:
    own = pointer("EVP_PKEY_new_raw_private_key", EVP_PKEY_X25519, None, private, c_size_t(32))
    peer = pointer("EVP_PKEY_new_raw_public_key", EVP_PKEY_X25519, None, public, c_size_t(32))
    context, result = pointer("EVP_PKEY_CTX_new", own, None), create_string_buffer(32)
    results = [openssl.EVP_PKEY_derive_init(context), openssl.EVP_PKEY_derive_set_peer(context, peer),
               openssl.EVP_PKEY_derive(context, result, byref(c_size_t(32)))]
    openssl.EVP_PKEY_CTX_free(context)
    openssl.EVP_PKEY_free(own)
    openssl.EVP_PKEY_free(peer)
    expect(results == [1, 1, 1], "the ephemeral key is invalid")
    return result.raw


def aead(cipher: str, seals: bool, key: bytes, nonce: bytes, associated: bytes, data: bytes) -> bytes:
    """Encrypts and appends the tag, or verifies the tag and decrypts."""
    text, tag = (data, create_string_buffer(TAG)) if seals else (data[:-TAG], create_string_buffer(data[-TAG:], TAG))
    context, result, size = pointer("EVP_CIPHER_CTX_new"), create_string_buffer(len(text)), byref(c_int())
    ok = (openssl.EVP_CipherInit_ex(context, pointer("EVP_" + cipher), None, key, nonce, seals)
          and openssl.EVP_CipherUpdate(context, None, size, associated, len(associated))
          and openssl.EVP_CipherUpdate(context, result, size, text, len(text))
          and (seals or openssl.EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, TAG, tag))
          and openssl.EVP_CipherFinal_ex(context, result, size)
          and (not seals or openssl.EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, TAG, tag)))
    openssl.EVP_CIPHER_CTX_free(context)
    expect(ok, f"{len(data)} bytes do not decrypt with {cipher}")
    return result.raw + tag.raw * seals


def chacha_poly(seals: bool, key: bytes, number: int, associated: bytes, data: bytes) -> bytes:
    return aead("chacha20_poly1305", seals, key, bytes(4) + number.to_bytes(8, "little"), associated, data)


def hkdf(chaining_key: bytes, material: bytes, count: int) -> list[bytes]:
    key, outputs = hmac.digest(chaining_key, material, "sha256"), [b""]
    for number in range(1, count + 1):
        outputs.append(hmac.digest(key, outputs[-1] + bytes([number]), "sha256"))
    return outputs[1:]


class Noise:
    """One end of the pattern "-> psk, e" "<- e, ee". Each key encrypts only one payload, so its nonce is 0."""

    def __init__(self, psk: bytes, prologue: bytes, ephemeral: bytes | None = None):
        self.e, self.re, self.is_second = ephemeral or os.urandom(32), b"", False
        self.h = self.ck = hashlib.sha256(b"Noise_NNpsk0_25519_ChaChaPoly_SHA256").digest()
        self._mix_hash(prologue)
        self.ck, mixed, _ = hkdf(self.ck, psk, 3)
        self._mix_hash(mixed)

    def _mix_hash(self, data: bytes) -> None:
        self.h = hashlib.sha256(self.h + data).digest()

    def _message(self, writes: bool, public: bytes, data: bytes) -> bytes:
        self._mix_hash(public)
        self.ck, key = hkdf(self.ck, public, 2)
        if self.is_second:
            self.ck, key = hkdf(self.ck, x25519(self.e, self.re), 2)
        result = chacha_poly(writes, key, 0, self.h, data)
        self._mix_hash(result if writes else data)
        self.is_second = True
        return result

    def write(self, payload: bytes = b"") -> bytes:
        public = x25519(self.e)
        return public + self._message(True, public, payload)

    def read(self, message: bytes) -> bytes:
        self.re = message[:32]
        return self._message(False, self.re, message[32:])

    def split(self) -> list[bytes]:
        return hkdf(self.ck, b"", 2)


def expand_label(secret: bytes, label: bytes, size: int) -> bytes:
    label = b"tls13 " + label
    return hmac.digest(secret, size.to_bytes(2) + bytes([len(label)]) + label + b"\0\1", "sha256")[:size]


def record_head(size: int) -> bytes:
    return bytes([APPLICATION_DATA, 3, 3]) + size.to_bytes(2)


class Records:
    """The records of one direction."""

    def __init__(self, secret: bytes):
        self.key, self.iv, self.number = expand_label(secret, b"key", 16), expand_label(secret, b"iv", 12), 0

    def _next(self, seals: bool, head: bytes, data: bytes) -> bytes:
        nonce = (int.from_bytes(self.iv) ^ self.number).to_bytes(12)
        self.number += 1
        return aead("aes_128_gcm", seals, self.key, nonce, head, data)

    def seal(self, text: bytes, kind: int = APPLICATION_DATA, padding: int = 0) -> bytes:
        """Returns one record, even if it is too long."""
        inner = text + bytes([kind]) + bytes(padding)
        head = record_head(len(inner) + TAG)
        return head + self._next(True, head, inner)

    def seal_all(self, text: bytes, size: int = MAX_TEXT) -> bytes:
        return b"".join(self.seal(text[at:at + size]) for at in range(0, len(text), size))

    def open(self, record: bytes) -> bytes:
        """Returns the application data of a record, which must have some."""
        head, data = record[:RECORD_HEAD], record[RECORD_HEAD:]
        expect(head == record_head(len(data)) and TAG < len(data) <= MAX_TEXT + 1 + TAG, f"invalid header of a record: {head.hex()}")
        inner = self._next(False, head, data).rstrip(b"\0")
        expect(len(inner) > 1 and inner[-1] == APPLICATION_DATA, "a record has no application data")
        return inner[:-1]
