/** Carries a node's environment variables over to its service, in a file that only root can read. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeSettings } from '../folder/settings.ts';
import { isHubSource, parseHubSource, readHubSettings } from '../models/hub-settings.ts';
import { placesOf, ServiceError, type Service } from './installation.ts';

/** The variables that affect a node, apart from the API keys that node.yaml names. */
const CARRIED =
  /^(HF_(ENDPOINT|HUB_OFFLINE|HUB_DOWNLOAD_TIMEOUT)|(https?|all|no)_proxy|CUDA_VISIBLE_DEVICES|LD_LIBRARY_PATH|NODE_EXTRA_CA_CERTS)$/i;

export interface Copy {
  readonly source: string;
  readonly target: string;
}

export interface EnvironmentPlan {
  /** The variables that the service's file does not have yet. */
  readonly variables: Readonly<Record<string, string>>;
  /** The extra certificate authorities, and the downloaded models. */
  readonly copies: readonly Copy[];
}

export function planEnvironment(
  service: Service,
  settings: NodeSettings,
  environment: NodeJS.ProcessEnv,
): EnvironmentPlan {
  const places = placesOf(service.name);
  const text = existsSync(places.environment) ? readFileSync(places.environment, 'utf8') : '';
  const present = new Set([...text.matchAll(/^\s*(\w+)\s*=/gm)].map(([, name]) => name!));
  const variables: Record<string, string> = {};
  const copies: Copy[] = [];
  for (const { model, apiKeyEnv: name } of settings.upstreams) {
    if (name === undefined || present.has(name)) continue;
    const key = environment[name];
    if (key === undefined)
      throw new ServiceError(`the upstream of ${model} needs the variable ${name}; set it for this command`);
    variables[name] = key.trim();
  }
  // After the installation, the file is the operator's.
  if (service.isInstalled) return { variables, copies };
  for (const [name, value] of Object.entries(environment))
    if (CARRIED.test(name) && value) variables[name] = value;
  const authorities = variables['NODE_EXTRA_CA_CERTS'];
  if (authorities !== undefined && existsSync(authorities)) {
    const target = join(places.settings, 'authorities.pem');
    variables['NODE_EXTRA_CA_CERTS'] = target;
    copies.push({ source: authorities, target });
  }
  const sources = Object.values(settings.models).map(({ source }) => source);
  for (const { repository } of sources.filter(isHubSource).map(parseHubSource)) {
    const { token, cache } = readHubSettings({
      XDG_CACHE_HOME: join(service.home, '.cache'),
      ...environment,
    });
    if (token !== undefined) variables['HF_TOKEN'] = token;
    const name = `models--${repository.replace('/', '--')}`;
    const source = join(cache, name);
    if (existsSync(source)) copies.push({ source, target: join(places.hubHome, 'hub', name) });
  }
  return { variables, copies };
}

/** Returns lines for systemd's EnvironmentFile, in which double quotes work as in a shell. */
export function formatVariables(variables: EnvironmentPlan['variables']): string {
  return Object.entries(variables)
    .map(([name, value]) => `${name}="${value.replace(/["\\`$]/g, '\\$&')}"\n`)
    .join('');
}
