// Derives a day of requests in six countries from one hour of the Azure conversation trace of 2023.
import seedrandom from 'seedrandom';

/** `utc` is the offset of standard time, in hours. */
export const COUNTRIES = [
  { name: 'france', region: 'eu/fr', utc: 1 },
  { name: 'usa', region: 'americas/us-east', utc: -5 },
  { name: 'japan', region: 'asia-pac/japan', utc: 9 },
  { name: 'germany', region: 'eu/de', utc: 1 },
  { name: 'brazil', region: 'americas/brazil', utc: -3 },
  { name: 'australia', region: 'asia-pac/australia', utc: 10 },
];
export const MINUTES = Array.from({ length: 24 * 60 }, (_, minute) => minute);

/** Returns a country's demand as a share of the trace's rate: 0.5 at 14:00 local time, and 0.1 at 02:00. */
export function demandAt({ utc }, minute) {
  return 0.3 + 0.2 * Math.cos((2 * Math.PI * (minute / 60 + utc - 14)) / 24);
}

/** Groups the trace's requests by minute, without the incomplete last one. */
export function splitMinutes(csv) {
  const [header, ...lines] = csv.trim().split(/\r?\n/);
  if (header !== 'TIMESTAMP,ContextTokens,GeneratedTokens')
    throw new Error('expected AzureLLMInferenceTrace_conv.csv as published, but the header differs');
  const secondsOf = (line) => Date.parse(`${line.split(',')[0].replace(' ', 'T')}Z`) / 1000;
  const minutes = [];
  for (const line of lines) {
    const at = secondsOf(line) - secondsOf(lines[0]);
    (minutes[Math.floor(at / 60)] ??= []).push({
      second: at % 60,
      tokens: line.slice(line.indexOf(',') + 1),
    });
  }
  return minutes.slice(0, -1);
}

/** Returns a country's day as CSV. Each minute is a random minute of the trace, thinned to the demand at that time. */
export function deriveDay(minutes, country) {
  const random = seedrandom(country.name);
  const rows = MINUTES.flatMap((minute) =>
    minutes[Math.floor(random() * minutes.length)]
      .filter(() => random() < demandAt(country, minute))
      .map(({ second, tokens }) => `${(60 * minute + second).toFixed(4)},${tokens}\n`),
  );
  return `time,context_tokens,generated_tokens\n${rows.join('')}`;
}
