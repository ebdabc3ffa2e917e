import {
  type AuthenticatedClient,
  createAuthenticatedClient,
  type GrpcClient,
  type JsonObject,
  openClient,
  requireApplied,
  type TypedMethods,
} from '@lockstep/client';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

/** A node with AppRole logins, for the tests of the client's rotation functions. */
export class CredentialRotationFixture {
  readonly node: TestNode;
  readonly admin: GrpcClient;

  private constructor(node: TestNode) {
    this.node = node;
    this.admin = openClient({ addresses: [`http://${node.grpc}`], token: node.rootToken });
  }

  static async start(): Promise<CredentialRotationFixture> {
    const cluster = new CredentialRotationFixture(await startTestNode());
    await cluster.write('sys/auth/approle', { type: 'approle' });
    return cluster;
  }

  async write(path: string, data: JsonObject = {}): Promise<JsonObject> {
    return requireApplied(await this.admin.request('write', path, data));
  }

  /** Returns a client that logs in to a new role with this policy. */
  async logIn(
    name: string,
    policy: string,
    { connection = this.admin, role = {} }: { readonly connection?: GrpcClient; readonly role?: JsonObject } = {},
  ): Promise<AuthenticatedClient & TypedMethods> {
    await this.write(`sys/policies/acl/${name}`, { policy });
    await this.write(`auth/approle/role/${name}`, { role_id: name, token_policies: name, ...role });
    const { secret_id } = await this.write(`auth/approle/role/${name}/secret-id`);
    return createAuthenticatedClient(connection, {
      path: 'auth/approle/login',
      data: () => ({ role_id: name, secret_id }),
    });
  }

  /** Returns the IDs of the leases directly below a path. */
  async listLeases(path: string): Promise<readonly string[]> {
    const outcome = await this.admin.request('list', `sys/leases/lookup/${path}`);
    if (outcome.kind === 'refused' && outcome.code === 'not-found') return [];
    const { keys } = requireApplied(outcome);
    return Array.isArray(keys) ? keys.map((key) => `${path}/${key}`) : [];
  }

  async close(): Promise<void> {
    this.admin.close();
    await this.node.close();
  }
}
