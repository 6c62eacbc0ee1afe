/** The `users` section of a node's configuration, which describes the port for people and operators. */
import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { z } from 'zod';
import { MAX_NAME_BYTES } from '../../core/schema/manifest.ts';
import { MODEL } from '../../formats/fields.ts';
import { isLoopback } from '../../formats/host-check.ts';

export const MAX_REGIONS = 32;
const REGION = /^[a-z0-9-]+(\/[a-z0-9-]+)*$/;
const DNS_NAME = /^(?=.{1,253}$)[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$/;

/** Returns the name as it appears in a Host header: in lower-case ASCII, without a final dot or IPv6 brackets. */
function normaliseHostname(name: string): string {
  const bare = name.replace(/^\[(.*)\]$/, '$1');
  return isIP(bare) !== 0 || /[/:]/.test(bare) ? bare : domainToASCII(bare.replace(/\.$/, ''));
}

export function isRegion(region: unknown): boolean {
  return typeof region === 'string' && region.length <= MAX_NAME_BYTES && REGION.test(region);
}

function isSubnet(text: string): boolean {
  const [, address = '', prefix = '0'] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  return isIP(address) !== 0 && Number(prefix) <= (isIP(address) === 4 ? 32 : 128);
}

function isLoopbackSubnet(subnet: string): boolean {
  const [address = '', prefix = '128'] = subnet.split('/');
  return isLoopback(address) && Number(prefix) >= (isIP(address) === 4 ? 8 : 128);
}

const hostname = z
  .string()
  .transform(normaliseHostname)
  .refine(
    (name) => isIP(name) !== 0 || DNS_NAME.test(name),
    'expected a host name such as ai.example.org, without a scheme, port or wildcard',
  );

const origin = z
  .string()
  .refine(
    (text) => /^https:\/\/[^/?#@*]+\/?$/i.test(text) && URL.canParse(text),
    'expected an origin such as https://ai.example.org:8443, without a path or wildcard',
  )
  .transform((text) => new URL(text).origin);

/** Any scheme is accepted, because browser extensions and desktop applications have their own. */
export const browserOrigin = z
  .string()
  .refine(
    (text) => /^[a-z][\w+.-]*:\/\/[^/?#@*,]+\/?$/i.test(text) && URL.canParse(text),
    'expected an origin such as http://localhost:5173, without a path or wildcard',
  )
  .transform((text) => `${new URL(text).protocol}//${new URL(text).host}`);

export const usersSchema = z
  .strictObject({
    host: z.string().min(1).default('0.0.0.0'),
    port: z.number().int().min(0).max(65_535).default(7443),
    /** The names and addresses by which clients reach the port. Requests for other names are refused. */
    hostnames: z.array(hostname).default([]),
    /** The URLs at which browsers reach a reverse proxy that rewrites the Host header. */
    origins: z.array(origin).optional(),
    /** The origins of web pages that may call the OpenAI and Anthropic routes. */
    allowedOrigins: z.array(browserOrigin).optional(),
    /** The regions of inference requests and new API keys that name none. By default, the node's region. */
    defaultRegions: z
      .array(z.string().refine(isRegion, 'expected a region such as eu or eu/fr'))
      .min(1)
      .max(MAX_REGIONS)
      .optional(),
    /** The embedding models whose inputs are cut to their limit, for applications that cannot send `truncate`. */
    truncate: z
      .array(z.string().regex(MODEL, 'expected a model name in lower case, e.g. acme/embed-v1'))
      .optional(),
    /** Serves the member page at /member/. */
    memberPage: z.boolean().optional(),
    /** PEM files, relative to the node's folder. */
    certificateFile: z.string().min(1).optional(),
    keyFile: z.string().min(1).optional(),
    /** The addresses of the reverse proxies that terminate TLS. Connections from other addresses are closed. */
    proxy: z
      .array(z.string().refine(isSubnet, 'expected an IP address or a subnet such as 10.0.0.0/24'))
      .min(1)
      .optional(),
    plainHttp: z.boolean().optional(),
  })
  .superRefine(({ certificateFile, keyFile, proxy, plainHttp }, context) => {
    const reject = (field: string, message: string): void =>
      context.addIssue({ code: 'custom', path: [field], message });
    if ((certificateFile === undefined) !== (keyFile === undefined))
      reject(keyFile === undefined ? 'certificateFile' : 'keyFile', 'set both certificateFile and keyFile');
    else if (certificateFile !== undefined && plainHttp === true)
      reject('plainHttp', 'remove either plainHttp or the certificate files');
    else if (certificateFile === undefined && plainHttp !== true && proxy?.every(isLoopbackSubnet) === false)
      reject(
        'proxy',
        'a proxy on another machine would send prompts and API keys unencrypted; set certificateFile and keyFile, or plainHttp: true if that network is private',
      );
  });

export type UsersConfig = z.output<typeof usersSchema>;
