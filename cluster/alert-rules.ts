/** Writes the limits of health-limits.ts into the text of monitoring/alerts.yml, and leaves the rest as it is. Pure. */
import { healthLimits, type Condition } from './health-limits.js';

/** The first number that the expression compares with, or the days of a certificate. */
const limitPlace = /(?<=[<>]=? )[\d.e]+|\d+(?= \* 86400)/;
/** The number by which a certificate's life is divided. */
const lifePlace = /(?<=_seconds\) \/ )[\d.]+/;
/** The primary itself counts for how long a failover has been unsafe, so that alert has no `for`. */
const countedWaitPlace = /(?<=_unsafe_seconds > )\d+/;
const waitLine = /^ +for: .*\n/m;

export function withHealthLimits(yaml: string, table: Readonly<Record<string, Condition>> = healthLimits): string {
  return Object.entries(table).reduce((text, [alert, condition]) => {
    const rule = new RegExp(`(?<=- alert: ${alert}\\n(?: +#.*\\n)*) +expr:[^]*?(?=^ +labels:)`, 'm');
    return replaced(text, rule, (old) => ruleWith(old, condition));
  }, yaml);
}

/** @param rule the lines of `expr` and `for` */
function ruleWith(rule: string, { limit, lifePercent, wait }: Condition): string {
  let text = rule.replace(waitLine, '');
  if (limit !== undefined) text = withNumber(text, limitPlace, limit);
  if (lifePercent !== undefined) text = withNumber(text, lifePlace, 100 / lifePercent);
  if (countedWaitPlace.test(text)) return withNumber(text, countedWaitPlace, wait);
  return wait === 0 ? text : `${text}        for: ${durationOf(wait)}\n`;
}

/** A number that is right keeps its spelling, such as 1e9. */
function withNumber(text: string, place: RegExp, value: number): string {
  return replaced(text, place, (old) => (Number(old) === value ? old : String(value)));
}

function replaced(text: string, place: RegExp, change: (old: string) => string): string {
  if (!place.test(text)) throw new Error(`monitoring/alerts.yml lacks a place for a limit: ${place.source}`);
  return text.replace(place, change);
}

function durationOf(seconds: number): string {
  if (seconds % 3600 === 0) return `${seconds / 3600}h`;
  return seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`;
}
