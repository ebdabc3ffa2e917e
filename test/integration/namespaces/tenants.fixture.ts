import { getAt } from '../../support/login-mfa.fixture.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

type Body = { readonly [name: string]: unknown };
type Response = Awaited<ReturnType<TestNode['call']>>;

export const allCapabilities = '["create", "read", "update", "patch", "delete", "list", "scan", "subscribe", "sudo"]';
export const adminPolicy: string = `path "*" {\n capabilities = ${allCapabilities}\n subscribe_event_types = ["*"]\n}`;

/** Sends requests with one token and one `X-Vault-Namespace` header. */
export class Session {
  readonly node: Pick<TestNode, 'call'>;
  readonly token: string;
  readonly namespace: string;

  constructor(node: Pick<TestNode, 'call'>, token: string, namespace = '') {
    this.node = node;
    this.token = token;
    this.namespace = namespace;
  }

  in(namespace: string): Session {
    return new Session(this.node, this.token, namespace);
  }

  as(token: string): Session {
    return new Session(this.node, token, this.namespace);
  }

  call(
    method: string,
    path: string,
    body?: Body,
    headers: { readonly [name: string]: string } = {},
  ): Promise<Response> {
    const type = method === 'PATCH' ? { 'content-type': 'application/merge-patch+json' } : {};
    return this.node.call(method, path, {
      token: this.token,
      headers: { ...(this.namespace === '' ? {} : { 'x-vault-namespace': this.namespace }), ...type, ...headers },
      ...(body === undefined ? {} : { body }),
    });
  }

  async status(method: string, path: string, body?: Body): Promise<number> {
    return (await this.call(method, path, body)).status;
  }

  /** Returns the response's body. Throws unless the request succeeds. */
  async send(method: string, path: string, body?: Body): Promise<Response['body']> {
    const response = await this.call(method, path, body);
    if (response.status >= 300) throw new Error(`${method} ${this.namespace}/${path}: ${JSON.stringify(response)}`);
    return response.body;
  }

  write(path: string, body: Body = {}): Promise<Response['body']> {
    return this.send('POST', path, body);
  }

  /** Writes, and returns the text at a dotted `field` of the response. */
  async writeFor(field: string, path: string, body: Body = {}): Promise<string> {
    return String(getAt(await this.write(path, body), field));
  }

  async read(field: string, path: string): Promise<unknown> {
    return getAt(await this.send('GET', path), field);
  }

  async createToken(body: Body): Promise<Session> {
    return this.as(await this.writeFor('auth.client_token', 'auth/token/create', body));
  }

  /** Stores a policy and returns a session with a new token that has it. */
  async grant(name: string, policy: string): Promise<Session> {
    await this.write(`sys/policies/acl/${name}`, { policy });
    return await this.createToken({ policies: [name] });
  }

  /** Creates a child namespace with a KV mount at `kv/`, and returns the session of its administrator. */
  async createTenant(name: string): Promise<Session> {
    const inside = this.in(await this.writeFor('data.path', `sys/namespaces/${name}`));
    await inside.write('sys/mounts/kv', { type: 'kv' });
    await inside.write('kv/secret', { owner: inside.namespace });
    return await inside.grant('admin', adminPolicy);
  }

  /** Creates a user at `auth/userpass`, which must be enabled, and logs in. */
  async logIn(
    user: string,
    policies: readonly string[] = [],
  ): Promise<{ readonly session: Session; readonly entityId: string }> {
    await this.write(`auth/userpass/users/${user}`, { password: 'correct horse', token_policies: policies });
    const body = await this.as('').write(`auth/userpass/login/${user}`, { password: 'correct horse' });
    return {
      session: this.as(String(getAt(body, 'auth.client_token'))),
      entityId: String(getAt(body, 'auth.entity_id')),
    };
  }
}
