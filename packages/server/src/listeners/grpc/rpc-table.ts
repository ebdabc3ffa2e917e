import type { Operation } from '@lockstep/contract/engine';

/**
 * Maps an RPC to a route. `path` is a template that is filled from the request message's fields:
 * - `{role}` is one segment.
 * - `{path*}` is one or more segments.
 * - `{mount=pki}` is one or more segments, with a default.
 * - `{path?}` may be empty.
 *
 * All other fields are passed to the route under the same names; see typed-request.ts.
 */
export interface RpcRoute {
  readonly operation: Operation;
  /** Path template. It is relative to `mount` if that is set. */
  readonly path: string;
  /** Template of the mount's path, and the engine kinds that this RPC may address. */
  readonly mount?: { readonly path: string; readonly kinds: readonly string[] };
  /**
   * A final path segment that is rejected, because the path would select another route. For example, a mount path must
   * not end in `tune`.
   */
  readonly reservedSegment?: string;
  /** The `_json` request field that holds the whole body. */
  readonly bodyField?: string;
  /**
   * Response field that receives the reply's data. If omitted, the data's fields map to the top level of the response.
   */
  readonly dataField?: string;
}

function createMountedRoutes(mountPath: string, ...kinds: string[]): (operation: Operation, path: string) => RpcRoute {
  return (operation, path) => ({ operation, path, mount: { path: mountPath, kinds } });
}

const kv = createMountedRoutes('{mount=secret}', 'kv');
const pki = createMountedRoutes('{mount=pki}', 'pki');
const database = createMountedRoutes('{mount=database}', 'database');
const transit = createMountedRoutes('{mount=transit}', 'transit');
const ssh = createMountedRoutes('{mount=ssh}', 'ssh');
const spiffe = createMountedRoutes('{mount=spiffe}', 'spiffe');
const approle = createMountedRoutes('auth/{mount=approle}', 'approle');
const kubernetes = createMountedRoutes('auth/{mount=kubernetes}', 'kubernetes');
const jwt = createMountedRoutes('auth/{mount=jwt}', 'jwt', 'oidc');
const userpass = createMountedRoutes('auth/{mount=userpass}', 'userpass');
const cert = createMountedRoutes('auth/{mount=cert}', 'cert');
const aws = createMountedRoutes('auth/{mount=aws}', 'aws');
const spiffeAuth = createMountedRoutes('auth/{mount=spiffe}', 'spiffe');
const ldap = createMountedRoutes('auth/{mount=ldap}', 'ldap');

/** The route of every typed RPC. `SysService.Call`, `Batch`, the snapshot streams and the health service have none. */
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
  'lockstep.sys.v1.ContainmentService': {
    Contain: { operation: 'write', path: 'sys/containment/contain', dataField: 'data' },
    GetContainmentStatus: { operation: 'write', path: 'sys/containment/status' },
    ReleaseContainment: { operation: 'write', path: 'sys/containment/release' },
    ListContainments: { operation: 'read', path: 'sys/containment' },
  },
  'lockstep.sys.v1.ServicesService': {
    PutService: { operation: 'write', path: 'sys/services/{name}', dataField: 'data' },
    GetService: { operation: 'read', path: 'sys/services/{name}' },
    ListServices: { operation: 'list', path: 'sys/services' },
    DeleteService: { operation: 'delete', path: 'sys/services/{name}' },
    CheckService: { operation: 'read', path: 'sys/services/{name}/check' },
    GetServiceStatus: { operation: 'read', path: 'sys/services/{name}/status' },
  },
  'lockstep.sys.v1.EventService': {
    Subscribe: { operation: 'read', path: 'sys/events/subscribe/{event_types*}' },
  },
  'lockstep.sys.v1.HostService': {
    InviteHost: { operation: 'write', path: 'sys/hosts/groups/{group}/invite' },
    ListHosts: { operation: 'read', path: 'sys/hosts' },
    RemoveHost: { operation: 'write', path: 'sys/hosts/groups/{group}/remove' },
  },
  'lockstep.sys.v1.MountService': {
    EnableEngine: { operation: 'write', path: 'sys/mounts/{path*}', reservedSegment: 'tune' },
    ListEngines: { operation: 'read', path: 'sys/mounts', dataField: 'mounts' },
    TuneEngine: { operation: 'write', path: 'sys/mounts/{path*}/tune' },
    DisableEngine: { operation: 'delete', path: 'sys/mounts/{path*}' },
    EnableAuthMethod: { operation: 'write', path: 'sys/auth/{path*}', reservedSegment: 'tune' },
    ListAuthMethods: { operation: 'read', path: 'sys/auth', dataField: 'mounts' },
    TuneAuthMethod: { operation: 'write', path: 'sys/auth/{path*}/tune' },
    DisableAuthMethod: { operation: 'delete', path: 'sys/auth/{path*}' },
  },
  'lockstep.sys.v1.NamespaceService': {
    PutNamespace: { operation: 'write', path: 'sys/namespaces/{name}', dataField: 'namespace' },
    PatchNamespace: { operation: 'patch', path: 'sys/namespaces/{name}', dataField: 'namespace' },
    GetNamespace: { operation: 'read', path: 'sys/namespaces/{name}', dataField: 'namespace' },
    ListNamespaces: { operation: 'list', path: 'sys/namespaces' },
    ScanNamespaces: { operation: 'scan', path: 'sys/namespaces' },
    DeleteNamespace: { operation: 'delete', path: 'sys/namespaces/{name}' },
    LockNamespace: { operation: 'write', path: 'sys/namespaces/api-lock/lock/{path?}' },
    UnlockNamespace: { operation: 'write', path: 'sys/namespaces/api-lock/unlock/{path?}' },
  },
  'lockstep.sys.v1.PolicyService': {
    PutPolicy: { operation: 'write', path: 'sys/policies/acl/{name*}' },
    GetPolicy: { operation: 'read', path: 'sys/policies/acl/{name*}' },
    ListPolicies: { operation: 'list', path: 'sys/policies/acl' },
    DeletePolicy: { operation: 'delete', path: 'sys/policies/acl/{name*}' },
  },
  'lockstep.sys.v1.AccessService': {
    ReportPath: { operation: 'read', path: 'sys/access/path', dataField: 'report' },
    ReportPrincipal: { operation: 'write', path: 'sys/access/principal', dataField: 'report' },
    ReportUnused: { operation: 'read', path: 'sys/access/unused', dataField: 'report' },
    ReportTightenedPolicy: { operation: 'read', path: 'sys/access/tighten', dataField: 'report' },
    ReportImpact: { operation: 'write', path: 'sys/access/impact', dataField: 'report' },
  },
  'lockstep.sys.v1.WrappingService': {
    Wrap: { operation: 'write', path: 'sys/wrapping/wrap', bodyField: 'data_json' },
    Unwrap: { operation: 'write', path: 'sys/wrapping/unwrap', dataField: 'data' },
    RewrapToken: { operation: 'write', path: 'sys/wrapping/rewrap' },
    LookupWrapping: { operation: 'write', path: 'sys/wrapping/lookup' },
  },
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
    ListIssuers: pki('list', 'issuers'),
    GetIssuer: pki('read', 'issuer/{issuer_ref}/json'),
    GetTrustBundle: pki('read', 'trust-bundle'),
    ConfigureRotation: pki('write', 'config/rotation'),
    GetRotation: pki('read', 'rotation'),
    TaintIssuer: pki('write', 'rotation/taint'),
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
    AppRoleLogin: approle('write', 'login'),
    KubernetesLogin: kubernetes('write', 'login'),
    JwtLogin: jwt('write', 'login'),
    UserpassLogin: userpass('write', 'login/{username}'),
    CertificateLogin: cert('write', 'login'),
    LdapLogin: ldap('write', 'login/{username}'),
    AwsLogin: aws('write', 'login'),
    SpiffeLogin: spiffeAuth('write', 'login'),
    ValidateMfa: { operation: 'write', path: 'sys/mfa/validate' },
  },
  'lockstep.auth.v1.AuthRoleService': {
    PutKubernetesRole: kubernetes('write', 'role/{name}'),
    GetKubernetesRole: kubernetes('read', 'role/{name}'),
    ListKubernetesRoles: kubernetes('list', 'role'),
    DeleteKubernetesRole: kubernetes('delete', 'role/{name}'),
    PutJwtRole: jwt('write', 'role/{name}'),
    GetJwtRole: jwt('read', 'role/{name}'),
    ListJwtRoles: jwt('list', 'role'),
    DeleteJwtRole: jwt('delete', 'role/{name}'),
    PutCertificateRole: cert('write', 'certs/{name}'),
    GetCertificateRole: cert('read', 'certs/{name}'),
    ListCertificateRoles: cert('list', 'certs'),
    DeleteCertificateRole: cert('delete', 'certs/{name}'),
  },
  'lockstep.approle.v1.AppRoleService': {
    PutRole: approle('write', 'role/{role_name}'),
    GetRole: approle('read', 'role/{role_name}'),
    ListRoles: approle('list', 'role'),
    DeleteRole: approle('delete', 'role/{role_name}'),
    GetRoleId: approle('read', 'role/{role_name}/role-id'),
    GenerateSecretId: approle('write', 'role/{role_name}/secret-id'),
    DestroySecretId: approle('write', 'role/{role_name}/secret-id-accessor/destroy'),
  },
  'lockstep.database.v1.DatabaseService': {
    GetCredentials: database('read', 'creds/{role}'),
    GetStaticCredentials: database('read', 'static-creds/{role}'),
    RotateStaticCredentials: database('write', 'rotate-role/{role}'),
    PutRole: database('write', 'roles/{name}'),
    GetRole: database('read', 'roles/{name}'),
    ListRoles: database('list', 'roles'),
    DeleteRole: database('delete', 'roles/{name}'),
    PutStaticRole: database('write', 'static-roles/{name}'),
    GetStaticRole: database('read', 'static-roles/{name}'),
    ListStaticRoles: database('list', 'static-roles'),
    DeleteStaticRole: database('delete', 'static-roles/{name}'),
  },
  'lockstep.transit.v1.TransitService': {
    Encrypt: transit('write', 'encrypt/{name}'),
    Decrypt: transit('write', 'decrypt/{name}'),
    EncryptBatch: transit('write', 'encrypt/{name}'),
    DecryptBatch: transit('write', 'decrypt/{name}'),
    Rewrap: transit('write', 'rewrap/{name}'),
    GenerateDataKey: transit('write', 'datakey/plaintext/{name}'),
    Sign: transit('write', 'sign/{name}'),
    Verify: transit('write', 'verify/{name}'),
    GenerateHmac: transit('write', 'hmac/{name}'),
    CreateKey: transit('write', 'keys/{name}'),
    GetKey: transit('read', 'keys/{name}'),
    ListKeys: transit('list', 'keys'),
    ConfigureKey: transit('write', 'keys/{name}/config'),
    RotateKey: transit('write', 'keys/{name}/rotate'),
    DeleteKey: transit('delete', 'keys/{name}'),
  },
  'lockstep.spiffe.v1.SpiffeService': {
    MintX509Svid: spiffe('write', 'role/{role}/mintx509'),
    MintX509Svids: spiffe('write', 'role/{role}/mintx509'),
    MintJwtSvid: spiffe('write', 'role/{role}/mintjwt'),
    GetBundleMap: spiffe('read', 'trust_bundle/map'),
  },
  'lockstep.ssh.v1.SshService': {
    SignKey: ssh('write', 'sign/{role}'),
    IssueCertificate: ssh('write', 'issue/{role}'),
    ConfigureCa: ssh('write', 'config/ca'),
    GetCa: ssh('read', 'config/ca'),
    PutRole: ssh('write', 'roles/{role}'),
    GetRole: ssh('read', 'roles/{role}'),
    ListRoles: ssh('list', 'roles'),
    DeleteRole: ssh('delete', 'roles/{role}'),
  },
};
