"""The disks of the trials: emulated ones, or directories on the local disk."""

import contextlib
import os
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

IMAGE_BYTES = 64 << 30  # sparse


def run(*command: object) -> str:
    """Returns the output of a command, and fails with its error output."""
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"{' '.join(done.args)}: exit status {done.returncode}: {done.stderr.strip()}")
    return done.stdout


@dataclass
class Traffic:
    """What disks have done since they were attached."""

    reads: int = 0
    read_bytes: int = 0
    writes: int = 0


def traffic(directories: list[Path]) -> Traffic:
    """Returns the sum over the block devices that hold the directories."""
    total = Traffic()
    for device in {directory.stat().st_dev for directory in directories}:
        counters = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
        if counters.exists():
            fields = [int(field) for field in counters.read_text().split()]
            total.reads += fields[0]
            total.read_bytes += fields[2] * 512
            total.writes += fields[4]
    return total


@contextlib.contextmanager
def emulated(emulator: list[str], scratch: Path, mount_point: Path) -> Iterator[None]:
    """Mounts an empty ext4 file system on an emulated disk. scratch is a new directory for its image."""
    image, served = scratch / "image", scratch / "fuse"
    served.mkdir(parents=True)
    with image.open("wb") as file:
        file.truncate(IMAGE_BYTES)
    run("mkfs.ext4", "-q", "-E", "assume_storage_prezeroed=1", image)

    with contextlib.ExitStack() as undo:
        server = subprocess.Popen(["nice", "-n", "-15", *emulator, image, served], start_new_session=True)
        undo.callback(server.wait)
        undo.callback(server.terminate)
        while not (served / "disk").exists():
            if server.poll() is not None:
                raise RuntimeError("the disk emulator has ended; it needs root and /dev/fuse")
            time.sleep(0.05)
        undo.callback(run, "umount", "--lazy", served)

        device = Path(run("losetup", "--find", "--show", "--direct-io=on", "--sector-size=4096", served / "disk").strip())
        undo.callback(run, "losetup", "--detach", device)
        for name, value in ("write_cache", "write through"), ("max_sectors_kb", "256"), ("read_ahead_kb", "128"):
            setting = Path("/sys/block", device.name, "queue", name)
            undo.callback(setting.write_text, setting.read_text())  # the next user of the device would inherit it
            setting.write_text(value)

        run("mount", device, mount_point)
        undo.callback(run, "umount", mount_point)
        yield
