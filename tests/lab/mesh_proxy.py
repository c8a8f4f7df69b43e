"""The proxy of a service mesh, for a machine of liveness.py. The machine's firewall redirects connections to it.

It passes each one on to where it was going. A line on its standard input makes it refuse new connections, and end the
open ones in good order: `remote` closes only the sides that face other machines, and `drain` closes both sides, one
connection after the other.
"""

import asyncio
import contextlib
import socket
import struct
import sys

PORT = 15001
# The firewall lets the proxy's own connections pass.
MARK = 7
SO_ORIGINAL_DST = 80
DRAIN_SECONDS = 0.15
# The side of this machine's silo, and the other one.
links = []


async def copy(source, target):
    with contextlib.suppress(OSError):
        while data := await source.read(1 << 16):
            target.write(data)


async def serve(reader, writer):
    port, packed = struct.unpack("!2xH4s8x", writer.get_extra_info("socket").getsockopt(0, SO_ORIGINAL_DST, 16))
    address, onward = socket.inet_ntoa(packed), socket.socket()
    onward.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, MARK)
    onward.setblocking(False)
    try:
        await asyncio.get_running_loop().sock_connect(onward, (address, port))
    except OSError:
        onward.close()
        writer.close()
        return
    answers, requests = await asyncio.open_connection(sock=onward)
    link = (requests, writer) if address == sys.argv[1] else (writer, requests)
    links.append(link)
    copies = [asyncio.create_task(copy(reader, requests)), asyncio.create_task(copy(answers, writer))]
    await asyncio.wait(copies, return_when=asyncio.FIRST_COMPLETED)
    if link in links:
        links.remove(link)
        writer.close()
        requests.close()
    else:
        # The silo's side stays open.
        await asyncio.Event().wait()


async def main():
    server = await asyncio.start_server(serve, "0.0.0.0", PORT)
    print("ready", flush=True)
    order = (await asyncio.to_thread(sys.stdin.readline)).strip()
    server.close()
    while links:
        own, remote = links.pop()
        remote.close()
        if order == "drain":
            own.close()
            await asyncio.sleep(DRAIN_SECONDS)
    await asyncio.to_thread(sys.stdin.read)


if __name__ == "__main__":
    asyncio.run(main())
