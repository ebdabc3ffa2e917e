import { isObject } from '@lockstep/contract/fields';
import { type AdminResponse, sendAdminRequest, type HttpClient } from '@lockstep/dev-cluster/admin-call';
import type { ApiRequest } from './scenario.ts';

export interface Server {
  readonly address: string;
  readonly rootToken: string;
  readonly agent: HttpClient;
}

/** Response timeout. Only a hung server should exceed it. */
const responseTimeoutMs = 60_000;
/** Matches a `$name` variable. Ignores a `$` after a digit, as in the `$2b$05$…` of a bcrypt hash. */
const variablePattern = /(?<!\d)\$([a-zA-Z]+)/g;

/** Sends a test sequence's requests to one server. Stores the scenario variables, such as tokens, for that server. */
export class ScenarioClient {
  readonly variables: Map<string, string>;
  readonly #server: Server;

  constructor(server: Server, variables: ReadonlyMap<string, string>) {
    this.#server = server;
    this.variables = new Map(variables);
  }

  async send(template: ApiRequest): Promise<AdminResponse> {
    const { address, rootToken, agent } = this.#server;
    const { token = rootToken, ...request } = JSON.parse(JSON.stringify(template), (_, value: unknown) =>
      typeof value === 'string' ? this.#substitute(value) : value,
    ) as ApiRequest;
    return await sendAdminRequest({
      ...request,
      ...(token === '' ? {} : { token }),
      address,
      agent,
      caFile: '',
      withinMs: responseTimeoutMs,
    });
  }

  #substitute(text: string): string {
    return text.replaceAll(variablePattern, (_, name: string) => {
      const value = this.variables.get(name);
      if (value === undefined) throw new Error(`variable $${name} has no value`);
      return value;
    });
  }
}

export function listVariablesInRequest(request: ApiRequest): readonly string[] {
  return [...JSON.stringify(request).matchAll(variablePattern)].map(([, name = '']) => name);
}

/** Returns the field at a dotted path, or undefined. */
export function readResponseField(response: AdminResponse, path: string): unknown {
  return path.split('.').reduce<unknown>((value, name) => (isObject(value) ? value[name] : undefined), response.body);
}
