import type { ImpactReport, PathReport, ProposedChange, TightenReport } from '@lockstep/reports/access-reports';
import type { AdminResponse } from '@lockstep/dev-cluster/admin-call';
import type { JsonFields, TestCallOptions, TestNode } from '../../support/cluster/test-node.ts';

export const rule = (path: string, ...capabilities: string[]): string =>
  `path "${path}" { capabilities = ${JSON.stringify(capabilities)} }\n`;

/** Sends requests to one namespace with one token, which defaults to the root token. */
export class NamespaceClient {
  readonly path: string;
  readonly #node: TestNode;
  readonly #options: TestCallOptions;

  constructor(node: TestNode, options: TestCallOptions, path = '') {
    this.#node = node;
    this.#options = options;
    this.path = path;
  }

  withToken(token: string): NamespaceClient {
    return new NamespaceClient(this.#node, { ...this.#options, token }, this.path);
  }

  call(method: string, path: string, body?: JsonFields): Promise<AdminResponse> {
    return this.#node.call(method, this.path + path, { ...this.#options, body });
  }

  /** Returns the response's `auth` or `data`, and throws for an error. */
  async send<T>(method: string, path: string, body?: JsonFields): Promise<T> {
    const response = await this.call(method, path, body);
    if (response.status >= 300) throw new Error(`${method} ${path}: ${response.status} ${response.text}`);
    return (response.body['auth'] ?? response.body['data']) as T;
  }

  read<T>(path: string): Promise<T> {
    return this.send('GET', path);
  }

  write<T = { readonly id: string }>(path: string, body: JsonFields = {}): Promise<T> {
    return this.send('POST', path, body);
  }

  /** Creates a namespace with AppRole, and with the secrets in a KV version 2 mount at `kv`. */
  async createChild(name: string, ...secrets: string[]): Promise<NamespaceClient> {
    await this.write(`sys/namespaces/${name}`);
    const child = new NamespaceClient(this.#node, this.#options, `${this.path}${name}/`);
    await child.write('sys/mounts/kv', { type: 'kv-v2' });
    await child.write('sys/auth/approle', { type: 'approle' });
    for (const secret of secrets) await child.write(`kv/data/${secret}`, { data: { key: 'value' } });
    return child;
  }

  async writePolicy(name: string, ...rules: string[]): Promise<void> {
    await this.write(`sys/policies/acl/${name}`, { policy: rules.join('') });
  }

  /** Creates an AppRole, and logs in with it. */
  async addWorkload(name: string, ...policies: string[]): Promise<Session> {
    const binding = { role_id: `id-of-${name}`, bind_secret_id: false, secret_id_bound_cidrs: ['127.0.0.0/8'] };
    await this.write(`auth/approle/role/${name}`, { ...binding, token_policies: policies });
    return await this.logIn(name);
  }

  logIn(name: string): Promise<Session> {
    return this.obtainToken('auth/approle/login', { role_id: `id-of-${name}` });
  }

  async obtainToken(path: string, body: JsonFields): Promise<Session> {
    const auth = await this.write<Record<'client_token' | 'entity_id' | 'accessor', string>>(path, body);
    return {
      api: this.withToken(auth.client_token),
      token: auth.client_token,
      entityId: auth.entity_id,
      accessor: auth.accessor,
    };
  }

  reportPath(path: string): Promise<PathReport> {
    return this.read(`sys/access/path?path=${path}`);
  }

  reportImpact(...changes: ProposedChange[]): Promise<ImpactReport> {
    return this.write('sys/access/impact', { changes, limit: 1_000 });
  }

  tighten(policy: string): Promise<TightenReport> {
    return this.read(`sys/access/tighten?policy=${policy}`);
  }
}

export interface Session {
  readonly api: NamespaceClient;
  readonly token: string;
  readonly entityId: string;
  readonly accessor: string;
}
