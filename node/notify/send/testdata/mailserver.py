"""Runs aiosmtpd on loopback ports, and reads each mail with Python's email package.

Usage: mailserver.py DIRECTORY

The directory has server.pem, with the certificate and its key. Each mail is
appended to mails.json before it is accepted. An address is refused while a file
with its name exists. The ports are printed as JSON; the end of the input ends
the program.
"""
import asyncio
import email
import email.policy
import json
import pathlib
import ssl
import sys

from aiosmtpd.smtp import SMTP, AuthResult

directory = pathlib.Path(sys.argv[1])


def authenticate(server, session, envelope, mechanism, data):
    if (data.login, data.password) == (b"keyferry", "pa55 wörd".encode()):
        return AuthResult(success=True, auth_data=mechanism)
    # Like a careless server, it repeats what it got.
    return AuthResult(success=False, handled=False, message="535 5.7.8 not " + data.password.decode("ascii", "replace"))


class Handler:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if (directory / address).exists():
            return (directory / address).read_text()
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.SMTP)
        if "spam" in mail["Subject"]:
            return "554 5.7.1 Rejected as spam"
        with open(directory / "mails.json", "a") as f:
            json.dump({
                "To": envelope.rcpt_tos,
                "Encrypted": server.transport.get_extra_info("ssl_object") is not None,
                "Login": session.auth_data or "",
                "Headers": {name: str(value).strip() for name, value in mail.items()},
                "Defects": [repr(d) for d in mail.defects + [d for v in mail.values() for d in v.defects]],
                "Body": mail.get_content().replace("\r\n", "\n"),
                "LongestLine": max(map(len, envelope.content.splitlines())),
                "ASCII": envelope.content.isascii(),
            }, f)
        return "250 OK"


async def main():
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(directory / "server.pem")
    loop = asyncio.get_running_loop()

    async def listen(implicit=None, **options):
        server = await loop.create_server(
            lambda: SMTP(Handler(), hostname="mail.test", authenticator=authenticate, **options), "127.0.0.1", 0, ssl=implicit)
        return "127.0.0.1:%d" % server.sockets[0].getsockname()[1]

    print(json.dumps({
        "StartTLS": await listen(tls_context=tls),
        "LoginOnly": await listen(tls_context=tls, auth_required=True, auth_exclude_mechanism=["PLAIN"]),
        "Implicit": await listen(implicit=tls, auth_require_tls=False),
        "Plain": await listen(auth_require_tls=False),
        "NoLogin": await listen(),
    }), flush=True)
    await loop.run_in_executor(None, sys.stdin.read)


asyncio.run(main())
