"""Draws figures as bars."""

import math

WIDTH, LEFT, BAR = 720, 150, 15
OURS = "#2f6fdb"
OTHERS = ["#8a94a6", "#c9963b", "#8e6bbf"]
# Beyond this ratio a linear scale would hide the small bars.
MOST_LINEAR = 20
STYLE = "<style>text{font:13px system-ui,sans-serif;fill:#57606f}.figure{font-size:11px}</style>"


def draw(title, names, rows):
    """An SVG picture of rows: a label, and a figure above 0 or None for each name. The last name is ours."""
    colours = [*OTHERS[:len(names) - 1], OURS]
    figures = [figure for row in rows for figure in row[1:] if figure]
    least, most = min(figures), max(figures)
    logarithmic = most > MOST_LINEAR * least
    # A round figure below the smallest, so that its bar can be seen.
    low = 10 ** math.floor(math.log10(least * 0.7)) if logarithmic else 0
    parts = heading(title + " (logarithmic)" * logarithmic, zip(names, colours))
    y = 52
    for label, *of_row in rows:
        parts.append(f'<text x="0" y="{y + 3 + len(names) * (BAR + 2) / 2:.0f}">{label}</text>')
        for figure, colour in zip(of_row, colours):
            if figure:
                share = math.log(figure / low) / math.log(most / low) if logarithmic else figure / most
                length = (WIDTH - LEFT - 110) * share
                parts.append(
                    f'<rect x="{LEFT}" y="{y}" width="{length:.0f}" height="{BAR}" rx="2" fill="{colour}"/>'
                    f'<text x="{LEFT + length + 6:.0f}" y="{y + 12}" class="figure">{figure:,}</text>')
            y += BAR + 2
        y += 12
    return picture(title, parts, y)


def heading(title, colours):
    """The title, and below it what each colour stands for."""
    return [f'<text x="0" y="14">{title}</text>'] + [
        f'<rect x="{number * 150}" y="25" width="12" height="12" fill="{colour}"/>'
        f'<text x="{number * 150 + 18}" y="36">{name}</text>' for number, (name, colour) in enumerate(colours)]


def picture(title, parts, height):
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" role="img" aria-label="{title}">',
        STYLE, *parts, "</svg>"]) + "\n"
