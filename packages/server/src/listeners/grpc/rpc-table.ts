import type { Operation } from '@lockstep/contract/engine';

/**
 * Maps an RPC to a route. `path` is a template that is filled from the request message's fields:
 * - `{role}` is one segment.
 * - `{path*}` is one or more segments.
 * - `{mount=pki}` is one or more segments, with a default.
 * - `{path?}` may be empty.
 *
 * All other fields are passed to the route under the same names.
 */
export interface RpcRoute {
  readonly operation: Operation;
  readonly path: string;
  /**
   * Response field that receives the reply's data. If omitted, the data's fields map to the top level of the response.
   */
  readonly dataField?: string;
}

const kv = (operation: Operation, path: string): RpcRoute => ({ operation, path: `{mount=secret}/${path}` });
const pki = (operation: Operation, path: string): RpcRoute => ({ operation, path: `{mount=pki}/${path}` });
const login = (path: string): RpcRoute => ({ operation: 'write', path: `auth/${path}` });
const database = (operation: Operation, path: string): RpcRoute => ({
  operation,
  path: `{mount=database}/${path}/{role}`,
});

/** The route of each RPC. `SysService.Call`, streaming RPCs and the health service are handled separately. */
export const rpcTable: { readonly [service: string]: { readonly [method: string]: RpcRoute } } = {
  'lockstep.sys.v1.SysService': {
    Health: { operation: 'read', path: 'sys/health' },
    SealStatus: { operation: 'read', path: 'sys/seal-status' },
    Leader: { operation: 'read', path: 'sys/leader' },
    InitStatus: { operation: 'read', path: 'sys/init' },
    Init: { operation: 'write', path: 'sys/init' },
    Unseal: { operation: 'write', path: 'sys/unseal' },
    Seal: { operation: 'write', path: 'sys/seal' },
  },
  'lockstep.sys.v1.ClusterService': {
    Members: { operation: 'read', path: 'sys/cluster/members' },
    Promote: { operation: 'write', path: 'sys/cluster/promote' },
    Demote: { operation: 'write', path: 'sys/cluster/demote' },
    Remove: { operation: 'write', path: 'sys/cluster/remove' },
    Transfer: { operation: 'write', path: 'sys/cluster/transfer' },
    Leave: { operation: 'write', path: 'sys/cluster/leave' },
    Invite: { operation: 'write', path: 'sys/cluster/invite' },
    ListInvites: { operation: 'list', path: 'sys/cluster/invites' },
    RevokeInvite: { operation: 'delete', path: 'sys/cluster/invites/{id}' },
    Join: { operation: 'write', path: 'sys/cluster/join' },
    UpgradeStatus: { operation: 'read', path: 'sys/cluster/upgrade' },
    FinishUpgrade: { operation: 'write', path: 'sys/cluster/upgrade' },
    AutopilotState: { operation: 'read', path: 'sys/storage/raft/autopilot/state' },
    AutopilotConfiguration: { operation: 'read', path: 'sys/storage/raft/autopilot/configuration' },
    ConfigureAutopilot: { operation: 'write', path: 'sys/storage/raft/autopilot/configuration' },
  },
  // This service's only method is a stream: see grpc-events.ts.
  'lockstep.sys.v1.EventService': {},
  'lockstep.sys.v1.LeaseService': {
    LookupLease: { operation: 'write', path: 'sys/leases/lookup', dataField: 'lease' },
    RenewLease: { operation: 'write', path: 'sys/leases/renew' },
    RevokeLease: { operation: 'write', path: 'sys/leases/revoke' },
    RevokeLeases: { operation: 'write', path: 'sys/leases/revoke-prefix/{prefix*}' },
    ForceRevokeLeases: { operation: 'write', path: 'sys/leases/revoke-force/{prefix*}' },
    ListLeases: { operation: 'list', path: 'sys/leases/lookup/{prefix?}' },
    CountLeases: { operation: 'read', path: 'sys/leases/count' },
    ListStuckLeases: { operation: 'read', path: 'sys/leases' },
  },
  'lockstep.kv.v1.KvService': {
    Put: kv('write', 'data/{path*}'),
    Patch: kv('patch', 'data/{path*}'),
    Get: kv('read', 'data/{path*}'),
    List: kv('list', 'metadata/{path?}'),
    Scan: kv('scan', 'metadata/{path?}'),
    Delete: kv('delete', 'data/{path*}'),
    DeleteVersions: kv('write', 'delete/{path*}'),
    Undelete: kv('write', 'undelete/{path*}'),
    Destroy: kv('write', 'destroy/{path*}'),
    GetMetadata: kv('read', 'metadata/{path*}'),
    PutMetadata: kv('write', 'metadata/{path*}'),
    DeleteMetadata: kv('delete', 'metadata/{path*}'),
  },
  'lockstep.pki.v1.PkiService': {
    IssueCertificate: pki('write', 'issue/{role}'),
    SignCertificate: pki('write', 'sign/{role}'),
    IssueCertificates: pki('write', 'issue-many/{role}'),
    SignCertificates: pki('write', 'sign-many/{role}'),
    GetCertificate: pki('read', 'cert/{serial}'),
    ListCertificates: pki('list', 'certs'),
    RevokeCertificate: pki('write', 'revoke'),
    GetCrl: pki('read', 'crl/pem'),
    GetCa: pki('read', 'ca/pem'),
    GenerateRoot: pki('write', 'root/generate/internal'),
    PutRole: pki('write', 'roles/{name}'),
    GetRole: pki('read', 'roles/{name}'),
    ListRoles: pki('list', 'roles'),
    DeleteRole: pki('delete', 'roles/{name}'),
  },
  'lockstep.auth.v1.TokenService': {
    Create: { operation: 'write', path: 'auth/token/create' },
    CreateOrphan: { operation: 'write', path: 'auth/token/create-orphan' },
    LookupSelf: { operation: 'read', path: 'auth/token/lookup-self', dataField: 'token' },
    Lookup: { operation: 'write', path: 'auth/token/lookup', dataField: 'token' },
    LookupAccessor: { operation: 'write', path: 'auth/token/lookup-accessor', dataField: 'token' },
    RenewSelf: { operation: 'write', path: 'auth/token/renew-self' },
    Renew: { operation: 'write', path: 'auth/token/renew' },
    RevokeSelf: { operation: 'write', path: 'auth/token/revoke-self' },
    Revoke: { operation: 'write', path: 'auth/token/revoke' },
    RevokeAccessor: { operation: 'write', path: 'auth/token/revoke-accessor' },
    RenewAccessor: { operation: 'write', path: 'auth/token/renew-accessor' },
    RevokeOrphan: { operation: 'write', path: 'auth/token/revoke-orphan' },
    ListAccessors: { operation: 'list', path: 'auth/token/accessors' },
    CreateByRole: { operation: 'write', path: 'auth/token/create/{role_name}' },
    PutTokenRole: { operation: 'write', path: 'auth/token/roles/{role_name}' },
    GetTokenRole: { operation: 'read', path: 'auth/token/roles/{role_name}' },
    ListTokenRoles: { operation: 'list', path: 'auth/token/roles' },
    DeleteTokenRole: { operation: 'delete', path: 'auth/token/roles/{role_name}' },
  },
  'lockstep.auth.v1.LoginService': {
    AppRoleLogin: login('{mount=approle}/login'),
    KubernetesLogin: login('{mount=kubernetes}/login'),
    JwtLogin: login('{mount=jwt}/login'),
    UserpassLogin: login('{mount=userpass}/login/{username}'),
    CertificateLogin: login('{mount=cert}/login'),
  },
  'lockstep.database.v1.DatabaseService': {
    GetCredentials: database('read', 'creds'),
    GetStaticCredentials: database('read', 'static-creds'),
    RotateStaticCredentials: database('write', 'rotate-role'),
  },
};
