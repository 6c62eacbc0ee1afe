"""Joins pairs of TUN devices, and delays every packet. It replaces netem, which some kernels lack.

Usage: delay-line.py DELAY_MS A1 B1 [A2 B2 ...]. Node cannot create TUN devices, because it has no ioctl.
"""
import collections
import contextlib
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF = 0x400454CA
IFF_TUN = 0x0001
IFF_NO_PI = 0x1000


def open_device(name):
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    return device


delay = float(sys.argv[1]) / 1000
devices = [open_device(name) for name in sys.argv[2:]]
other_end = {device: devices[i ^ 1] for i, device in enumerate(devices)}
in_flight = collections.deque()
print("ready", flush=True)

while True:
    timeout = max(0, in_flight[0][0] - time.monotonic()) if in_flight else None
    readable, _, _ = select.select([sys.stdin, *devices], [], [], timeout)
    if sys.stdin in readable:
        break  # The parent has exited.
    for device in readable:
        with contextlib.suppress(BlockingIOError):
            while True:
                in_flight.append((time.monotonic() + delay, other_end[device], os.read(device, 2048)))
    while in_flight and in_flight[0][0] <= time.monotonic():
        _, device, packet = in_flight.popleft()
        # A device that is not up yet loses the packet.
        with contextlib.suppress(OSError):
            os.write(device, packet)
