#!/usr/bin/env python3
"""Is the upstream and the client of Waggle's two sandboxes and of Unbound."""

import asyncio
import random
import socket
import struct
import time

WAGGLE, OTHER, UNBOUND = 5300, 5301, 5302
OLD, NEW = bytes([203, 0, 113, 1]), bytes([203, 0, 113, 2])
ROUNDS = 14
SO_RCVBUFFORCE = 33


def wire(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def record(name, kind, ttl, data):
    return wire(name) + struct.pack("!HHIH", kind, 1, ttl, len(data)) + data


def generated(seed):
    """The TTLs of a chain's aliases, how it ends, the TTL of that end, and the minimum of its SOA record."""
    pick = random.Random(seed).choice
    times = [0, 1, 3, 3600, 3600]
    aliases = [pick(times) for _ in range(pick([0, 1, 1, 2, 3]))]
    return aliases, pick(["address", "no data", "no name"]), pick(times), pick([*times, None])


class Upstream(asyncio.DatagramProtocol):
    """Answers STEP.SEED.example.org by its chain, and slow.NUMBER.example.org after 300 ms."""

    has_changed = False

    def connection_made(self, transport):
        self.transport = transport

    def datagram_received(self, query, sender):
        end = query.index(0, 12)
        second = 13 + query[12]
        step, seed = query[13:second].decode().lower(), query[second + 1 : second + 1 + query[second]].decode()
        zone = f"{seed}.example.org"
        code, answers, authority = 0, [], []
        if step == "slow":
            answers.append(record(f"slow.{zone}", 1, 60, NEW))
        else:
            aliases, ending, ttl, minimum = generated(int(seed))
            for number in range(int(step), len(aliases)):
                answers.append(record(f"{number}.{zone}", 5, aliases[number], wire(f"{number + 1}.{zone}")))
            if self.has_changed or ending == "address":
                answers.append(record(f"{len(aliases)}.{zone}", 1, ttl, NEW if self.has_changed else OLD))
            else:
                code = 3 if ending == "no name" else 0
                if minimum is not None:
                    authority.append(record(zone, 6, ttl, wire(zone) * 2 + struct.pack("!5I", 1, 1, 1, 1, minimum)))
        header = query[:2] + struct.pack("!5H", 0x8180 | code, 1, len(answers), len(authority), 0)
        reply = header + query[12 : end + 5] + b"".join(answers + authority)
        asyncio.get_running_loop().call_later(0.3 if step == "slow" else 0, self.transport.sendto, reply, sender)


def roomy_socket():
    new = socket.socket(type=socket.SOCK_DGRAM)
    new.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 8 << 20)
    new.setblocking(False)
    return new


async def ask(port, names):
    """Sends all queries at once, without retries, and returns the numbers of those that get the new address."""
    loop = asyncio.get_running_loop()
    with roomy_socket() as client:
        client.connect(("192.0.2.1", port))
        for number, name in enumerate(names):
            await loop.sock_sendall(client, struct.pack("!6H", number, 0x100, 1, 0, 0, 0) + wire(name) + b"\0\1\0\1")
        replies = [await asyncio.wait_for(loop.sock_recv(client, 4096), 10) for _ in names]
    return {int.from_bytes(reply[:2], "big") for reply in replies if NEW in reply}


async def compare_caches(upstream):
    names = [f"0.{seed}.example.org" for seed in range(150)]
    for port in (WAGGLE, UNBOUND):
        assert not await ask(port, names)
    upstream.has_changed = True
    rounds = []
    for _ in range(ROUNDS):
        rounds.append((await ask(WAGGLE, names), await ask(UNBOUND, names)))
        await asyncio.sleep(0.5)
    # Unbound counts in whole seconds, which are two rounds.
    late = {seed for (_, theirs), (ours, _) in zip(rounds, rounds[2:]) for seed in theirs - ours}
    assert not late, f"kept longer than by Unbound: {[generated(seed) for seed in sorted(late)]}"
    assert len(rounds[0][0]) < len(rounds[-1][0]) < len(names), "Waggle does not cache"
    print(f"ok: none of {len(names)} replies is kept longer than by Unbound")


async def burst():
    start = time.monotonic()
    flood = asyncio.create_task(ask(WAGGLE, [f"slow.{number}.example.org" for number in range(3000)]))
    assert await asyncio.create_task(ask(OTHER, ["slow.other.example.org"])) and not flood.done()
    other = time.monotonic() - start
    answered = len(await flood)
    assert answered == 3000, f"{answered} of 3000 queries are answered"
    print(f"ok: 3000 answers in {time.monotonic() - start:.1f} s, and another sandbox's in {other:.1f} s")


async def main():
    server = roomy_socket()
    server.bind(("192.0.2.254", 53))
    _, upstream = await asyncio.get_running_loop().create_datagram_endpoint(Upstream, sock=server)
    await compare_caches(upstream)
    await burst()


if __name__ == "__main__":
    asyncio.run(main())
