/** What an API key gives an application: a gateway's address and the models that the key may use there. */
import { fieldsOf, parseJson } from '../base/json-shape.ts';
import { MODEL_CAPABILITIES, type ModelCapability } from '../node/listed-route.ts';

export interface OfferedModel {
  readonly name: string;
  /** Null if the gateway does not know it. */
  readonly contextTokens: number | null;
  /** Null if the gateway does not know them. */
  readonly capabilities: readonly ModelCapability[] | null;
}

export interface KeyAccess {
  readonly url: string;
  readonly models: readonly OfferedModel[];
}

/** Returns false only if the model is known to lack the capability. */
export function mayDo({ capabilities }: OfferedModel, capability: ModelCapability): boolean {
  return capabilities?.includes(capability) ?? true;
}

/** Reads the response of `GET /openai/v1/models`. Users paste its values into shells and files, so each is checked. */
export function readKeyAccess(url: string, response: Uint8Array): KeyAccess {
  const { data } = fieldsOf(parseJson(response, url), url);
  const models = (Array.isArray(data) ? data : []).flatMap((entry: unknown): OfferedModel[] => {
    const { id, context_length: context, capabilities } = fieldsOf(entry, url);
    if (typeof id !== 'string' || /[\p{Cc}\p{Cs}]/u.test(id)) return [];
    return [
      {
        name: id,
        contextTokens: Number.isSafeInteger(context) ? Number(context) : null,
        capabilities: Array.isArray(capabilities)
          ? MODEL_CAPABILITIES.filter((known) => capabilities.includes(known))
          : null,
      },
    ];
  });
  return { url, models };
}
