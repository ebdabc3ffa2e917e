import { isLoginPlaceholder, parseIdentityTemplate, type IdentityTemplate } from '@lockstep/contract/identity-template';
import { LockstepError } from '@lockstep/contract/errors';
import {
  type HclBlock,
  type HclEntry,
  parseHcl,
  quoteTruncated,
  createPolicySyntaxError,
  type HclValue,
} from './hcl.ts';
import { policyBytesMax, rulePathLengthMax, ruleOverheadBytes } from './limits.ts';
import { parsePathPattern, type Permissions, type Rule } from './rule.ts';
import { parsePermissions } from './rule-body.ts';
import { estimateConstraintOverheadBytes, estimateRuleOverheadBytes } from './acl-size.ts';
import { teamPolicyHeader } from './built-in.ts';

/**
 * Maximum number of path segments in a policy, summed over its rules that use the `+` wildcard. Matching one request
 * may examine every segment, which takes about 10 ms.
 */
export const wildcardPathSegmentsPerPolicyMax = 16_384;

/** A parsed and validated ACL policy. */
export interface CompiledPolicy {
  /** True only for the built-in `root` policy, which allows everything. */
  readonly isRoot: boolean;
  /** True if the text starts with {@link teamPolicyHeader}. */
  readonly isOfTeam?: boolean;
  readonly rules: readonly Rule[];
  /** Rules whose paths contain identity templates. */
  readonly templates: readonly TemplateRule[];
  /** Rules with a `*` or `+` that is not a wildcard at its position. As in Vault, it matches only itself. */
  readonly literalWildcardRules: readonly { readonly path: string; readonly isDeny: boolean }[];
  /** Bytes that this policy counts toward `aclSizeMax`. */
  readonly size: number;
}

export interface TemplateRule extends Permissions {
  /** The rule's path as written in the policy. */
  readonly text: string;
  readonly template: IdentityTemplate;
  /** Whether an identity attribute may contain `/`. */
  readonly allowsSlashes: boolean;
}

export interface CompileOptions {
  /** The policy's `allow_slashes_in_identity_templates`. */
  readonly allowsSlashes?: boolean;
  /** Accepts a `deny` rule with a misplaced wildcard. Set it for a policy that a server has already accepted. */
  readonly allowsIneffectiveDeny?: boolean;
}

export const rootPolicy: CompiledPolicy = { isRoot: true, rules: [], templates: [], literalWildcardRules: [], size: 0 };

/**
 * Compiles an ACL policy written in HCL or JSON.
 *
 * @throws {LockstepError} `invalid-input`, with the line and column, for anything that cannot be enforced: unknown keys
 * or capabilities, unknown template variables, and misplaced wildcards in a `deny` rule.
 */
export function compilePolicy(
  text: string,
  { allowsSlashes = false, allowsIneffectiveDeny = false }: CompileOptions = {},
): CompiledPolicy {
  if (Buffer.byteLength(text) > policyBytesMax)
    throw new LockstepError('invalid-input', `policy must be at most ${policyBytesMax} bytes long`);
  const rules: Rule[] = [];
  const templates: TemplateRule[] = [];
  const literalWildcardRules = [];
  for (const { path, body, at } of extractRuleBlocks(text, parseHcl(text))) {
    const refuse = (rule: string): never => {
      throw createPolicySyntaxError(text, at, `the path ${quoteTruncated(path)} ${rule}`);
    };
    const template = parseIdentityTemplate(path, refuse);
    // A policy cannot depend on the login: ACLs are cached for each entity, and a child token would escape a `deny`
    // rule that named the login.
    const placeholders = path.split('{{').slice(1);
    if (placeholders.some(isLoginPlaceholder)) refuse('uses identity.login, which only the templates of roles can use');
    const sample = template === undefined ? path : renderSamplePath(template);
    requirePath(sample, refuse);
    const permissions = parsePermissions(text, body);
    if (hasLiteralWildcard(sample)) {
      if (permissions.isDeny && !allowsIneffectiveDeny)
        refuse(`would not deny the paths that it seems to: ${wildcardSyntax}`);
      literalWildcardRules.push({ path, isDeny: permissions.isDeny });
    }
    if (template === undefined) rules.push({ pattern: parsePathPattern(path), ...permissions });
    else templates.push({ text: path, template, allowsSlashes, ...permissions });
  }
  const segments = countWildcardPathSegments(rules);
  if (segments > wildcardPathSegmentsPerPolicyMax)
    throw new LockstepError(
      'invalid-input',
      `policy: the paths with "+" have ${segments} segments together, but may have at most ${wildcardPathSegmentsPerPolicyMax}`,
    );
  const size = Buffer.byteLength(text) + estimateOverheadBytes(rules, templates);
  return {
    isRoot: false,
    ...(text.startsWith(teamPolicyHeader) && { isOfTeam: true }),
    rules,
    templates,
    literalWildcardRules,
    size,
  };
}

/** Returns the bytes that a policy's rules count toward `aclSizeMax`, beyond the policy's text. */
function estimateOverheadBytes(rules: readonly Rule[], templates: readonly TemplateRule[]): number {
  let bytes = 0;
  for (const rule of rules) bytes += estimateRuleOverheadBytes(rule.pattern) + estimateConstraintOverheadBytes(rule);
  for (const template of templates) bytes += ruleOverheadBytes + estimateConstraintOverheadBytes(template);
  return bytes;
}

/** Explains why a rule is among `literalWildcardRules`. */
export const wildcardSyntax = '"*" is a wildcard only at the end of a path, and "+" only as a whole segment';
/** Matches a `+` that is not a whole segment. */
const literalPlus = /[^/]\+|\+[^/]/;

function hasLiteralWildcard(path: string): boolean {
  const hasStarBeforeEnd = path.slice(0, -1).includes('*');
  return hasStarBeforeEnd || literalPlus.test(path);
}

/** Sums the segments of the paths that have a `+` wildcard. */
export function countWildcardPathSegments(rules: readonly Rule[]): number {
  return rules.reduce((sum, { pattern }) => sum + (pattern.segments?.length ?? 0), 0);
}

interface RuleBlock {
  /** The rule's path without leading slashes, which request paths never have. */
  readonly path: string;
  readonly body: HclBlock;
  readonly at: number;
}

// Returns a policy's `path` blocks. Accepts the HCL form, `path "x" { … }`, and its JSON equivalents.
function extractRuleBlocks(text: string, document: HclBlock): readonly RuleBlock[] {
  return document.entries.flatMap((entry) => {
    // Vault accepts a `name` key but ignores it in favor of the name in the request.
    if (entry.key === 'name' && entry.value.kind === 'text') return [];
    if (entry.key !== 'path')
      throw createPolicySyntaxError(
        text,
        entry.at,
        `unknown key ${quoteTruncated(entry.key)} (a policy may contain only path rules)`,
      );
    if (entry.labels.length > 1)
      throw createPolicySyntaxError(text, entry.at, 'a path rule must have exactly one path');
    const [label] = entry.labels;
    if (label !== undefined) return [toRuleBlock(text, { ...entry, key: label })];
    const containers = entry.value.kind === 'list' ? entry.value.items : [entry.value];
    return containers.flatMap((container) =>
      requireBlock(text, container).entries.map((inner) => toRuleBlock(text, inner)),
    );
  });
}

function toRuleBlock(text: string, entry: HclEntry): RuleBlock {
  return { path: entry.key.replace(/^\/+/, ''), body: requireBlock(text, entry.value), at: entry.at };
}

function requireBlock(text: string, value: HclValue): HclBlock {
  if (value.kind !== 'block')
    throw createPolicySyntaxError(text, value.at, 'a path rule must be a block: path "…" { capabilities = […] }');
  return value;
}

/** Replaces each placeholder with a dummy value, so that the path's syntax can be validated. */
function renderSamplePath(template: IdentityTemplate): string {
  return template.map((part) => (typeof part === 'string' ? part : 'x')).join('');
}

function requirePath(path: string, refuse: (rule: string) => never): void {
  if (path === '') refuse('is empty');
  if (path.length > rulePathLengthMax) refuse(`is longer than ${rulePathLengthMax} characters`);
  if (path.includes('+*')) refuse('contains "+*", which is forbidden');
  // If a segment starts with `+`, Vault ranks the rule by its first `+`, even if that one is literal.
  if (literalPlus.test(path) && /^\+\/|\/\+/.test(path)) refuse('may contain "+" only as a whole segment');
  if (/(?:^|\/)\.\.?(?:\/|$)/.test(path)) refuse('must not contain "." or ".." as a segment');
  const hasAsciiControlCharacter = /[^ -~\u0080-\uffff]/.test(path);
  if (!path.isWellFormed() || hasAsciiControlCharacter) refuse('contains a character that is invalid in request paths');
}
