/** The outages of several sites as a picture. The scale is logarithmic, since they range from hundredths of a second to a minute. Pure. */
import { gridLine, ink, svg, text } from '../svg.js';
import { medianAndMaximum, sitesOf, type Outage, type Row } from './comparison.js';

const colours = ['#1a7f37', '#0969da', '#bc4c00'];
const line = 16;
const betweenFaults = 14;
const legend = { y: 76, entry: 240 };
const top = 112;
const labels = 310;
const axis = 480;
/** Right of the axis, for the numbers behind the longest outage. */
const margin = 110;
const width = labels + axis + margin;

/** An SVG document, of one row or more. */
export function plot(rows: readonly Row[]): string {
  const outages = rows.flatMap((row) => row.outages);
  const lowest = Math.floor(Math.log10(Math.min(...outages.map(({ median }) => median))));
  const highest = Math.floor(Math.log10(Math.max(...outages.map(({ max }) => max)))) + 1;
  const x = (seconds: number) => labels + ((Math.log10(seconds) - lowest) / (highest - lowest)) * axis;
  const ticks = Array.from({ length: highest - lowest + 1 }, (_, index) => Number(`1e${lowest + index}`));
  const sites = sitesOf(rows);
  const group = sites.length * line + betweenFaults;
  const height = top + rows.length * group + 12;
  const title = 'Seconds without an acknowledged write';
  const remark = 'the dot is the median, and its line ends at the maximum; the scale is logarithmic';
  return svg({ width, height, title, remark }, [
    ...sites.flatMap((site, index) => legendEntry(site, index)),
    ...ticks.flatMap((seconds) => gridLine(x(seconds), top - 4, height - 12, `${seconds} s`)),
    ...rows.flatMap((row, index) => fault(row, top + index * group + betweenFaults / 2, x)),
  ]);
}

function legendEntry(site: string, index: number): string[] {
  const left = 22 + index * legend.entry;
  return [dot(left, legend.y, colourOf(index)), text(left + 10, legend.y + 4, site, `fill="${ink.text}"`)];
}

function fault({ fault: name, outages }: Row, y: number, x: (seconds: number) => number): string[] {
  return [
    text(labels - 16, y + (outages.length * line) / 2 + 4, name, `text-anchor="end" fill="${ink.text}"`),
    ...outages.flatMap((outage, index) => mark(outage, y + (index + 0.5) * line, colourOf(index), x)),
  ];
}

function mark(outage: Outage, y: number, colour: string, x: (seconds: number) => number): string[] {
  const from = x(outage.median);
  const to = x(outage.max);
  return [
    `<line x1="${from.toFixed(1)}" y1="${y}" x2="${to.toFixed(1)}" y2="${y}" stroke="${colour}" stroke-width="2"/>`,
    dot(from, y, colour),
    text(to + 10, y + 4, medianAndMaximum(outage), `font-size="11" fill="${colour}"`),
  ];
}

function dot(x: number, y: number, colour: string): string {
  return `<circle cx="${x.toFixed(1)}" cy="${y}" r="5" fill="${colour}"/>`;
}

function colourOf(site: number): string {
  return colours[site] ?? ink.text;
}
