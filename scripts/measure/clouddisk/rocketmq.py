"""A replicated Apache RocketMQ, for the trials that its clients can run."""

import ctypes
import os
import subprocess
import time
from pathlib import Path

from cluster import LIVE_PER_SECOND, NODES, Cluster
from disks import run
from pops import Connection

SCRIPT = Path(__file__).parents[2] / "peers/rocketmq/replicated.sh"
SYS_PIDFD_OPEN, SYS_PROCESS_MADVISE, MADV_PAGEOUT = 434, 440, 21
WARM_UP_SECONDS = 30


class RocketMQ(Cluster):
    """A master and two slaves, each on the disk of one node. The program is only their client."""

    first_leader = ("127.0.0.1", 9886)
    fill_seconds_factor = 2  # at the full rate it refuses sends

    def start(self, cgroups: dict[str, Path]) -> None:
        (self.directory / "lib").symlink_to(self.options.rocketmq)
        self.script = subprocess.Popen([SCRIPT, "9876", self.directory], env=os.environ | {"HEAP": "512m"}, stderr=subprocess.DEVNULL)
        self.repeat("topic", "create", "live")
        self.repeat("topic", "produce", "live", "-m", "first")  # which needs a slave
        for node, cgroup in cgroups.items():
            (cgroup / "cgroup.procs").write_text(str(self.broker(node)))
        self.warm_up()

    def warm_up(self) -> None:
        """Sends and pulls, so that Java compiles their code. The pops find nothing, so they warm up only a part of theirs."""
        rate = 2 * LIVE_PER_SECOND // self.options.slowdown
        seconds = WARM_UP_SECONDS * self.options.slowdown
        load = self.pool.submit(self.bench, f"e2e -t warmup --rate {rate} --duration {seconds}s --warmup 0s")
        connection = Connection(self.first_leader)
        while not load.done():
            connection.pop("live", "live")  # popped messages would leave work for the trials
            time.sleep(0.01)
        load.result()

    def stop(self) -> None:
        subprocess.run(["pkill", "-KILL", "-f", f"user.home={self.directory}/"])
        self.script.wait()
        self.pool.shutdown()

    def broker(self, node: str) -> int:
        """Returns the process id of a node's broker."""
        return int(run("pgrep", "-f", f"user.home={self.directory / node} "))

    def terms(self) -> int:
        return 0  # its master is fixed

    def drop_log(self) -> None:
        for node in NODES:
            page_out_log(self.broker(node))
        super().drop_log()


def page_out_log(pid: int) -> None:
    """Unmaps the pages of a broker's log, which otherwise stay in the page cache."""
    libc = ctypes.CDLL(None, use_errno=True)
    process = libc.syscall(SYS_PIDFD_OPEN, pid, 0)  # a Python that was built for old kernels has no os.pidfd_open
    if process < 0:
        raise OSError(ctypes.get_errno(), f"cannot open process {pid}")
    for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
        if "/store/commitlog/" in line:
            begin, end = (int(address, 16) for address in line.split()[0].split("-"))
            libc.syscall(SYS_PROCESS_MADVISE, process, (ctypes.c_size_t * 2)(begin, end - begin), 1, MADV_PAGEOUT, 0)
    os.close(process)
