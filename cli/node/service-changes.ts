/** Describes the changes that the service commands ask the operator to confirm. */
import { join } from 'node:path';
import { isCertificate } from '../../live/systemd/named-files.ts';
import type { Plan } from '../../live/systemd/plan.ts';
import { placesOf, UNITS_FOLDER, type PathChange, type Service } from '../../live/systemd/installation.ts';

export function describeInstallation({ service, pilot, program, environment, units }: Plan): string[] {
  const { name, origin, folder, isInstalled } = service;
  const places = placesOf(name);
  const variables = Object.keys(environment.variables);
  const steps: string[] = [];
  if (!isInstalled) steps.push(`Create the user ${name}, ${places.settings} and ${places.state}.`);
  for (const { from, to } of program.parts)
    steps.push(`Copy the program in ${from}, which that user cannot read, to ${join(places.program, to)}.`);
  steps.push(...service.changes.map(describeChange));
  for (const { source, target } of environment.copies) steps.push(`Copy ${source} to ${target}.`);
  if (variables.length > 0) steps.push(`Save ${variables.join(', ')} in ${places.environment}.`);
  if (pilot !== null)
    steps.push(`Stop the node (process ${pilot.pid}) once its open requests have finished.`);
  if (!isInstalled && folder !== origin) steps.push(`Move ${origin} to ${folder}, and leave a link.`);
  if (!isInstalled) steps.push(`Give ${[folder, ...service.linkedFolders].join(' and ')} to that user.`);
  steps.push(`Write ${Object.keys(units).join(', ')} in ${UNITS_FOLDER}.`);
  steps.push('Start the service, now and at every boot.');
  return listSteps(`To ${isInstalled ? 'update' : 'install'} the service ${name}, this command will:`, steps);
}

function describeChange(change: PathChange): string {
  const { key, source, after } = change;
  const setting = `${key.join('.')} in node.yaml`;
  if (source === undefined) return `Set ${setting} to ${after}.`;
  const when = isCertificate(change) ? ', now and after each renewal' : '';
  return `Copy ${source} to ${after}${when}, and set ${setting} to the copy.`;
}

export function describeRemoval({ name, origin, folder, changes }: Service): string[] {
  const { settings, state, program } = placesOf(name);
  return listSteps(`To remove the service ${name}, this command will:`, [
    'Stop the service once its open requests have finished, and delete its units.',
    ...(folder === origin ? [] : [`Move ${folder} back to ${origin}.`]),
    ...changes.map(({ key, before }) => `Set ${key.join('.')} in node.yaml back to ${before}.`),
    `Give ${origin} back to its former owner.`,
    `Delete the user ${name}, and the copies and variables in ${settings}, ${state} and ${program}.`,
  ]);
}

function listSteps(heading: string, steps: readonly string[]): string[] {
  return [heading, ...steps.map((step) => `- ${step}`)];
}
