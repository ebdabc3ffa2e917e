/** An IAM user or role, parsed from its ARN or from the ARN of a role session. */
export interface IamPrincipal {
  readonly arn: string;
  readonly partition: string;
  readonly accountId: string;
  readonly type: 'user' | 'role';
  /** The name of the user or role, without its path. */
  readonly name: string;
  /** The session name of an assumed role, which the caller chooses. */
  readonly session: string | undefined;
}

const arnPattern = /^arn:(aws[a-z-]*):(?:iam|sts)::(\d{12}):(user|role|assumed-role)\/([!-~]+)$/;
const namePattern = /^[\w+=,.@-]+$/;

/** Parses the ARN of a user, role or role session. Returns undefined for others, such as root and federated users. */
export function parsePrincipalArn(arn: string): IamPrincipal | undefined {
  const [, partition, accountId, type, resource] = arnPattern.exec(arn) ?? [];
  if (partition === undefined || accountId === undefined || resource === undefined) return undefined;
  const segments = resource.split('/');
  const isSession = type === 'assumed-role';
  if (isSession && segments.length !== 2) return undefined;
  const session = isSession ? segments.pop() : undefined;
  const name = segments.at(-1) ?? '';
  if (!namePattern.test(name) || (session !== undefined && !namePattern.test(session))) return undefined;
  return { arn, partition, accountId, type: type === 'user' ? 'user' : 'role', name, session };
}

/** Returns the start of every IAM ARN in the principal's account. */
export function formatAccountPrefix({ partition, accountId }: IamPrincipal): string {
  return `arn:${partition}:iam::${accountId}:`;
}

/** Returns the principal's IAM ARN without its path, because the ARN of a role session does not include the path. */
export function formatCanonicalArn(principal: IamPrincipal): string {
  return `${formatAccountPrefix(principal)}${principal.type}/${principal.name}`;
}
