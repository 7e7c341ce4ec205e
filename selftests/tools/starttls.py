# SPDX-License-Identifier: GPL-2.0
"""Peers that misbehave before and during TLS.
usage: starttls.py reject STATUS    prints a REJECT
       starttls.py stall NUMBER     begins so many handshakes, and prints how many the target accepted; ends when it closes them
       starttls.py fail NUMBER      makes so many handshakes fail, and prints whether the target accepts one more
       starttls.py inject           sends a byte after STARTTLS, and prints whether the target accepted
       starttls.py anonymous        does a handshake without a certificate, and ends when the target closes"""
import contextlib
import socket
import ssl
import struct
import sys
import time

REJECT, STARTTLS, X509 = 3, 12, 2
SOURCES = {"stall": "127.0.0.2", "fail": "127.0.0.3"}


def header(op, tag=0, status=0):
    data = struct.pack("<4sBBHII28x", b"DSTW", 1, op, 0, tag, status)
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return data + struct.pack("<I", crc ^ 0xFFFFFFFF)


def begin(more=b""):
    """Returns the socket if the target accepts STARTTLS."""
    sock = socket.create_connection(("127.0.0.1", 7700), timeout=20, source_address=(SOURCES.get(mode, "127.0.0.1"), 0))
    sock.sendall(header(STARTTLS, X509) + more)
    with contextlib.suppress(ConnectionError):
        return sock if sock.recv(48)[5:6] == bytes([STARTTLS]) else None


def wait_for_close(sock):
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        while sock.recv(4096):
            pass


mode = sys.argv[1]
if mode == "reject":
    sys.stdout.buffer.write(header(REJECT, status=int(sys.argv[2])))
elif mode == "stall":
    socks = [sock for _ in range(int(sys.argv[2])) if (sock := begin())]
    print(len(socks), flush=True)
    for sock in socks:
        wait_for_close(sock)
elif mode == "fail":
    start = time.monotonic()
    socks = [begin() for _ in range(int(sys.argv[2]))]
    for sock in socks:
        sock.shutdown(socket.SHUT_WR)
    for sock in socks:
        wait_for_close(sock)
    # A failed handshake counts for only 5 s.
    print("refused" if not begin() else "accepted" if time.monotonic() - start < 4.9 else "late")
elif mode == "inject":
    print("accepted" if begin(b"D") else "refused")
else:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    wait_for_close(context.wrap_socket(begin()))
