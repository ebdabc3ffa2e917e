// Decides from its name whether outsiders may be able to obtain an issuer's tokens.
import { isIP } from 'node:net';

/** An issuer at which anyone can open an account, and whose tokens do not differ in `iss` between customers. */
export interface SharedIssuer {
  /** The issuer's URL without the scheme. */
  readonly name: string;
  /** The host of its key set, if that is another. */
  readonly keyHost?: string;
  /** Matches the claims whose values one customer cannot obtain for another. */
  readonly tenantClaims: RegExp;
  /** Set if a customer chooses what `sub` consists of. It matches the subjects and patterns that name a customer. */
  readonly tenantSubject?: RegExp;
  /** A claim to suggest in an error. */
  readonly example: string;
}

/**
 * GitHub's `sub` is a list of `claim:value` pairs, in whose values a colon is escaped. Each repository can choose the
 * claims ("Customizing the subject claims" in GitHub's OpenID Connect reference), so `environment:prod` names nobody.
 */
const githubTenantSubject =
  /(?:^|:)(?:(?:repo|repository|workflow_ref):[^*:/@]+[/@]|(?:repository_id|(?:repository_owner|enterprise)(?:_id)?):[^*:@]+(?:[:@]|$))/;

/**
 * GitHub's `job_workflow_ref` is no tenant claim, because any repository can call a public workflow. The user who
 * started a job is none either, because any other repository can run a job for her comment or merge request.
 */
const sharedIssuers: readonly SharedIssuer[] = [
  {
    name: 'token.actions.githubusercontent.com',
    tenantClaims: /^(?:sub|workflow_ref|(?:repository|repository_owner|enterprise)(?:_id)?)$/,
    tenantSubject: githubTenantSubject,
    example: 'repository',
  },
  {
    name: 'gitlab.com',
    tenantClaims:
      /^(?:sub|(?:job_)?(?:namespace|project)_(?:id|path)|email|nickname|preferred_username|groups(?:_direct)?|https:\/\/gitlab\.org\/claims\/groups\/\w+)$/,
    example: 'project_path or groups_direct',
  },
  {
    name: 'accounts.google.com',
    keyHost: 'www.googleapis.com',
    tenantClaims: /^(?:sub|email|hd|google\/compute_engine\/(?:project_id|project_number|instance_id))$/,
    example: 'hd or email',
  },
  ...['app.terraform.io', 'app.eu.terraform.io'].map((name) => ({
    name,
    tenantClaims: /^(?:sub|terraform_(?:organization_name|full_workspace|(?:organization|project|workspace)_id))$/,
    example: 'terraform_organization_id',
  })),
  {
    name: 'agent.buildkite.com',
    tenantClaims: /^(?:sub|organization_slug|(?:organization|pipeline|cluster)_id)$/,
    example: 'organization_slug',
  },
  // The tenant of all personal Microsoft accounts.
  {
    name: 'login.microsoftonline.com/9188040d-6c67-4c5b-b112-36a304b66dad/v2.0',
    tenantClaims: /^(?:sub|oid|email)$/,
    example: 'oid',
  },
  { name: 'appleid.apple.com', tenantClaims: /^(?:sub|email)$/, example: 'email' },
  { name: 'www.facebook.com', tenantClaims: /^(?:sub|email)$/, example: 'email' },
  { name: 'slack.com', tenantClaims: /^(?:sub|email|https:\/\/slack\.com\/(?:team|user)_id)$/, example: 'email' },
];

/** Domains that nobody can register (RFC 2606, RFC 6762 with appendix G, RFC 8375), and those of service discovery. */
const privateDomains =
  /\.(?:localhost|test|invalid|example|example\.(?:com|net|org)|local|internal|intranet|private|corp|home|lan|home\.arpa|svc|consul)$/;

/** Returns the shared issuer with this value of `iss`, which may lack the scheme, as Google's does. */
export function findSharedIssuer(issuer: string): SharedIssuer | undefined {
  const url = parseLocation(issuer);
  return url && sharedIssuers.find(({ name }) => name === getHost(url) + url.pathname.replace(/\/$/, ''));
}

/** Returns the shared issuer that publishes its keys at `keySetUrl`. */
export function findSharedIssuerByKeys(keySetUrl: string): SharedIssuer | undefined {
  const url = parseLocation(keySetUrl);
  return url && sharedIssuers.find(({ name, keyHost = name }) => keyHost === getHost(url));
}

/** Returns the host of an issuer or key set, unless it is an IP address or a name that only a private network has. */
export function findPublicHost(location: string): string | undefined {
  const url = parseLocation(location);
  const host = url === undefined ? '' : getHost(url);
  return host.includes('.') && isIP(host) === 0 && !privateDomains.test(`.${host}`) ? host : undefined;
}

function parseLocation(location: string): URL | undefined {
  return URL.parse(/^https?:\/\//i.test(location) ? location : `https://${location}`) ?? undefined;
}

function getHost({ hostname }: URL): string {
  return hostname.replace(/\.$/, '');
}
