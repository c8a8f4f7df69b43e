"""Renders what was measured as Markdown tables."""

import math
import statistics

MEBIBYTE = 1024 * 1024
# What either host may cost against the other.
LEAST_OF_HOSTS = 0.85
# What many znodes may cost against few.
LEAST_OF_GROWTH = 0.85
# A set as it arrives: lengths, xid, operation and version, the path, and 100 bytes.
SET_BYTES = 24 + len("/coord-load/keys/00000/0000000000") + 100


def render(headers, rows):
    """A Markdown table whose columns line up on a terminal too."""
    cells = [headers, *rows]
    widths = [max(len(row[column]) for row in cells) for column in range(len(headers))]
    lines = ["| " + " | ".join(cell.rjust(width) for cell, width in zip(row, widths)) + " |" for row in cells]
    lines.insert(1, "|" + "|".join("-" * (width + 1) + ":" for width in widths) + "|")
    return "\n".join(lines)


def of_loads(loads, results):
    """One row per load; results map (load, server name) to the medians, and one server may be absent."""
    headers = [
        "load", "ZooKeeper ops/s", "ours", "ratio", "wanted",
        "ZooKeeper CPU s/100k", "ours", "ratio", "wanted",
        "ZooKeeper p50/p99 us", "ours p50/p99 us",
    ]
    rows = []
    for load in loads:
        theirs, ours = results.get((load, "zookeeper")), results.get((load, "ours"))
        speed = _compare(theirs, ours, "opsPerSecond", "{:,.0f}", lambda ratio: ratio >= load.least_speed)
        cpu = _compare(theirs, ours, "serverCpuPer100k", "{:.3f}", lambda ratio: ratio <= load.most_cpu)
        rows.append([
            load.name, *speed, f">= {load.least_speed:g}", *cpu, f"<= {load.most_cpu:g}",
            _latency(theirs), _latency(ours),
        ])
    return render(headers, rows)


def of_hand_offs(results):
    """One row per lock and server; results map (server name, client) to the medians."""
    headers = ["lock", "server", "hand-offs/s", "of single writes", "p50 us", "p99 us", "worst ms", "server CPU s/100k"]
    names = {"zookeeper": "ZooKeeper", "ours": "ours", "sdk": "SDK", "kazoo": "kazoo"}
    return render(headers, [
        [
            names[client], names[server], f"{r['perSecond']:,.0f}", f"{r['perSecond'] / r['writesPerSecond']:.2f}",
            f"{r['p50Us']:,.0f}", f"{r['p99Us']:,.0f}", f"{r['maxUs'] / 1000:,.0f}", f"{r['cpuPer100k']:.1f}",
        ]
        for (server, client), r in results.items()
    ])


def of_servers(loads, results, names):
    """One row per load, with any number of servers; results map (load, server name) to the medians."""
    headers = ["load", *(f"{name} ops/s" for name in names), *(f"{name} CPU s/100k" for name in names),
               *(f"{name} p50/p99 us" for name in names)]
    rows = []
    for load in loads:
        of_load = [results.get((load, name)) for name in names]
        rows.append([load.name, *(_show(result, "opsPerSecond", "{:,.0f}") for result in of_load),
                     *(_show(result, "serverCpuPer100k", "{:.3f}") for result in of_load), *map(_latency, of_load)])
    return render(headers, rows)


def of_hosts(loads, results, hosts):
    """One row per load; results map (load, host) to the medians."""
    first, second = hosts
    rows = []
    for load in loads:
        a, b = results[load, first], results[load, second]
        rows.append([load.name, *_compare(a, b, "opsPerSecond", "{:,.0f}", lambda ratio: ratio >= LEAST_OF_HOSTS),
                     *_compare(a, b, "serverCpuPer100k", "{:.3f}", lambda _: True), _latency(a), _latency(b)])
    return render(["load", f"{first} ops/s", second, "ratio", f"{first} CPU s/100k", second, "ratio",
                   f"{first} p50/p99 us", f"{second} p50/p99 us"], rows)


def of_commits(loads, results):
    """One row per load: the ratio is the median of the rounds' ratios, because the machine's speed drifts."""
    rows = []
    for load in loads:
        before, now = results[load, "before"], results[load, "now"]
        ratios = [new / old for old, new in zip(before["rounds"], now["rounds"])]
        rows.append([load.name, *(f"{side['opsPerSecond']:,.0f}" for side in (before, now)),
                     f"{statistics.median(ratios):.2f}", _movement(ratios),
                     *_compare(before, now, "serverCpuPer100k", "{:.3f}", lambda _: True), _latency(before), _latency(now)])
    return render(["load", "before ops/s", "now", "ratio", "moved", "before CPU s/100k", "now", "ratio",
                   "before p50/p99 us", "now p50/p99 us"], rows)


def of_costs(ratios):
    """One row per load, from each round's ratio of the CPU for one operation."""
    return render(["load", "CPU, now / before", "lowest round", "highest round", "moved"], [
        [load.name, *(f"{pick(rounds):.2f}" for pick in (statistics.median, min, max)),
         _movement([1 / ratio for ratio in rounds])]
        for load, rounds in ratios.items()])


def _movement(ratios):
    """A sign test: a row has moved if the chance of winning so many rounds by luck is below 5 %."""
    for name, wins in ("faster", sum(ratio > 1 for ratio in ratios)), ("slower", sum(ratio < 1 for ratio in ratios)):
        if sum(math.comb(len(ratios), more) for more in range(wins, len(ratios) + 1)) < 2 ** len(ratios) / 20:
            return name
    return ""


def of_memory(results):
    """One row per server of the memory comparison."""
    headers = [
        "server", "idle MiB", "loaded MiB", "peak MiB", "bytes/znode", "load/s",
        "restart to first read s", "after restart MiB", "bytes/znode",
    ]
    return render(headers, [_memory_row(name, result) for name, result in results.items()])


def restart_cells(results):
    """The headers and one row per server: its disk space, and the seconds from a start to the first read."""
    return ["server", "most disk space, MB", "restart, s: best", "median", "worst"], [
        [row["server"], f"{row['disk'] / 1e6:,.0f}",
         *(f"{pick(row['seconds']):.1f}" for pick in (min, statistics.median, max))] for row in results]


def latency_cells(results):
    """The headers and one row per group: a single write beside the physical limit."""
    return ["one write, µs", "its sync and round trips", "set, p50", "ratio", "sync, p99.9", "set, p99.9"], [
        [f"{row['host']}, {row['members']} member{'s' * (row['members'] > 1)}", f"{row['limitUs']:,.0f}",
         f"{row['p50Us']:,.0f}", f"{row['ratio']:.2f}", f"{row['syncP999Us']:,.0f}", f"{row['p999Us']:,.0f}"]
        for row in results]


def of_pauses(results):
    """One row per server: how long sets waited at a steady rate."""
    headers = ["server", "sets/s", "p50 ms", "p99 ms", "p99.9 ms", "worst ms"]
    return render(headers, [
        [name, f"{r['rate']:,}", *(f"{r[key] / 1000:,.1f}" for key in ("p50Us", "p99Us", "p999Us", "maxUs"))]
        for name, r in results.items()
    ])


def of_clients(results):
    """One row for each number of clients, with the servers side by side; results map server names to their rows."""
    rows = []
    for servers_row in zip(*results.values()):
        rows.append([servers_row[0]["what"], *(f"{row['memory'] / MEBIBYTE:,.0f}" for row in servers_row),
                     *(f"{row['cpu']:.1%}" for row in servers_row)])
    return render(["clients", *(f"{name} MiB" for name in results), *(f"{name} CPU" for name in results)], rows)


def of_bytes(results):
    """One row per load and server."""
    return render(["load", "server", "disk B/write", "x request", "network B/write", "x request"], [
        [row["load"], row["server"], *(text for kind in ("disk", "network")
                                       for text in (f"{row[kind]:,.0f}", f"{row[kind] / SET_BYTES:.2f}"))]
        for row in results
    ])


def of_growth(figures):
    """One row per load and number of members, with a column for each number of znodes."""
    rows = []
    for row in figures:
        least = least_of(row["opsPerSecond"])
        rows.append([row["load"], str(row["members"]), *(f"{speed:,.0f}" for speed in row["opsPerSecond"]),
                     f"{least:.2f}" + (" BENDS" if least < LEAST_OF_GROWTH else "")])
    return render(["load", "members", *(f"{size:,} znodes" for size in figures[0]["sizes"]), "least"], rows)


def least_of(speeds):
    """The lowest speed with more znodes, compared with that of the fewest."""
    return min(speeds) / speeds[0]


def _show(result, key, form):
    return form.format(result[key]) if result else "-"


def _compare(theirs, ours, key, form, is_met):
    shown = [_show(result, key, form) for result in (theirs, ours)]
    if not theirs or not ours or theirs[key] == 0:
        return [*shown, "-"]
    ratio = ours[key] / theirs[key]
    return [*shown, f"{ratio:.2f}" + ("" if is_met(ratio) else " MISSED")]


def _latency(result):
    return f"{result['p50Us']:,.0f} / {result['p99Us']:,.0f}" if result else "-"


def _memory_row(name, result):
    def mebibytes(key):
        return f"{result[key] / MEBIBYTE:,.0f}"

    def bytes_per_znode(key):
        return f"{(result[key] - result['idle']) / result['count']:,.0f}"

    return [
        name, mebibytes("idle"), mebibytes("loaded"), mebibytes("peak"), bytes_per_znode("loaded"),
        f"{result['loadsPerSecond']:,.0f}",
        f"{result['restartSeconds']:.2f}", mebibytes("restarted"), bytes_per_znode("restarted"),
    ]
