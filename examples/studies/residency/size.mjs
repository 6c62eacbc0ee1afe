// Derives the day, finds the smallest fleet for each residency policy, and writes that fleet's scenarios.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadScenario, simulate } from 'watershed';
import { stringify } from 'yaml';
import { COUNTRIES, deriveDay, splitMinutes } from './day.mjs';
import { buildScenario, peakWindow, POLICIES, spread } from './scenarios.mjs';

const REQUIRED_SHARE = 0.95;
const [trace, folder] = process.argv.slice(2);
if (folder === undefined) throw new Error('usage: node size.mjs AzureLLMInferenceTrace_conv.csv FOLDER');

function writeScenario(name, policy, fleet, window) {
  const file = join(folder, `${name}.yaml`);
  writeFileSync(file, stringify(buildScenario(name, policy, fleet, window)));
  return file;
}

/** Adds or removes one server at a time, until a fleet meets the objective and the next smaller one does not. */
function sizeFleet(policy, region) {
  const countries = COUNTRIES.filter((country) => POLICIES[policy](country) === region);
  // Every policy is judged on the same requests: those of each country's own busiest half hour.
  const isEnough = (servers) =>
    [...new Set(countries.map(({ utc }) => utc))].every((utc) => {
      const peaking = countries.filter((country) => country.utc === utc);
      const file = writeScenario('trial', policy, spread(countries, servers), peakWindow(peaking, 30));
      const { clusters } = simulate(loadScenario(file), { fast: true }).summary().serving;
      const shares = peaking.map(({ name }) => {
        const { withinObjective, judged } = clusters[name];
        const share = withinObjective / judged;
        console.log(
          `${region}, ${servers} servers: ${(100 * share).toFixed(2)} % within the objective in ${name}`,
        );
        return share;
      });
      return Math.min(...shares) >= REQUIRED_SHARE;
    });
  let servers = 3 * countries.length + 1;
  if (isEnough(servers)) while (isEnough(servers - 1)) servers--;
  else
    do servers++;
    while (!isEnough(servers));
  return spread(countries, servers);
}

mkdirSync(folder, { recursive: true });
const minutes = splitMinutes(readFileSync(trace, 'utf8'));
for (const country of COUNTRIES)
  writeFileSync(join(folder, `${country.name}.csv`), deriveDay(minutes, country));

for (const [policy, regionOf] of Object.entries(POLICIES)) {
  const fleet = [...new Set(COUNTRIES.map(regionOf))].flatMap((region) => sizeFleet(policy, region));
  console.log(`${policy}: ${fleet.map(({ name, servers }) => `${name} ${servers}`).join(', ')}\n`);
  writeScenario(`${policy}-day`, policy, fleet, { start: 0, minutes: 24 * 60 });
  writeScenario(`${policy}-peak`, policy, fleet, { ...peakWindow(COUNTRIES, 10), resample: '20s' });
}
