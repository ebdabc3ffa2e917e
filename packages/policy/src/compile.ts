import { parseTemplate, type Template } from '@lockstep/contract/identity-template';
import { LockstepError } from '@lockstep/contract/errors';
import { type Block, type Entry, parseHcl, quoted, refusalAt, type Value } from './hcl.ts';
import { policyBytesMax, rulePathLengthMax, ruleSize, wildcardSegmentsMax } from './limits.ts';
import { patternOf, type Permissions, type Rule } from './rule.ts';
import { readPermissions } from './rule-body.ts';
import { constraintOverhead, ruleOverhead } from './acl-size.ts';

/** A parsed and validated ACL policy. */
export interface CompiledPolicy {
  /** True only for the built-in `root` policy, which allows everything. */
  readonly isRoot: boolean;
  readonly rules: readonly Rule[];
  /** Rules whose paths contain identity templates. */
  readonly templates: readonly TemplateRule[];
  /** Bytes that this policy counts toward `aclSizeMax`. */
  readonly size: number;
}

export interface TemplateRule extends Permissions {
  /** The rule's path as written in the policy. */
  readonly text: string;
  readonly template: Template;
}

export const rootPolicy: CompiledPolicy = { isRoot: true, rules: [], templates: [], size: 0 };

/**
 * Compiles an ACL policy written in HCL or JSON.
 *
 * @throws {LockstepError} `invalid-input`, with the line and column, for anything that cannot be enforced: unknown keys
 * or capabilities, misplaced wildcards and unknown template variables.
 */
export function compilePolicy(text: string): CompiledPolicy {
  if (Buffer.byteLength(text) > policyBytesMax)
    throw new LockstepError('invalid-input', `policy must be at most ${policyBytesMax} bytes long`);
  const rules: Rule[] = [];
  const templates: TemplateRule[] = [];
  for (const { path, body, at } of ruleBlocks(text, parseHcl(text))) {
    const refuse = (rule: string): never => {
      throw refusalAt(text, at, `the path ${quoted(path)} ${rule}`);
    };
    const template = parseTemplate(path, refuse);
    requirePath(template === undefined ? path : shapeOf(template), refuse);
    const permissions = readPermissions(text, body);
    if (template === undefined) rules.push({ pattern: patternOf(path), ...permissions });
    else templates.push({ text: path, template, ...permissions });
  }
  const segments = rules.reduce((sum, { pattern }) => sum + (pattern.segments?.length ?? 0), 0);
  if (segments > wildcardSegmentsMax)
    throw new LockstepError(
      'invalid-input',
      `policy: the paths with "+" have ${segments} segments together, but may have at most ${wildcardSegmentsMax}`,
    );
  const overhead = rules.reduce((sum, { pattern }) => sum + ruleOverhead(pattern), ruleSize * templates.length);
  const constraints = [...rules, ...templates].reduce((sum, rule) => sum + constraintOverhead(rule), 0);
  return { isRoot: false, rules, templates, size: Buffer.byteLength(text) + overhead + constraints };
}

interface RuleBlock {
  /** The rule's path without leading slashes, which request paths never have. */
  readonly path: string;
  readonly body: Block;
  readonly at: number;
}

// HCL: `path "x" { … }`. JSON: {"path": {"x": { … }}}, or a list of such objects.
function ruleBlocks(text: string, document: Block): readonly RuleBlock[] {
  return document.entries.flatMap((entry) => {
    // Vault accepts a `name` key but ignores it in favor of the name in the request.
    if (entry.key === 'name' && entry.value.kind === 'text') return [];
    if (entry.key !== 'path')
      throw refusalAt(text, entry.at, `unknown key ${quoted(entry.key)} (a policy may contain only path rules)`);
    if (entry.labels.length > 1) throw refusalAt(text, entry.at, 'a path rule must have exactly one path');
    const [label] = entry.labels;
    if (label !== undefined) return [blockOf(text, { ...entry, key: label })];
    const holders = entry.value.kind === 'list' ? entry.value.items : [entry.value];
    return holders.flatMap((holder) => requireBlock(text, holder).entries.map((inner) => blockOf(text, inner)));
  });
}

function blockOf(text: string, entry: Entry): RuleBlock {
  return { path: entry.key.replace(/^\/+/, ''), body: requireBlock(text, entry.value), at: entry.at };
}

function requireBlock(text: string, value: Value): Block {
  if (value.kind !== 'block')
    throw refusalAt(text, value.at, 'a path rule must be a block: path "…" { capabilities = […] }');
  return value;
}

/** Replaces each placeholder with a dummy value, so that the path's syntax can be validated. */
function shapeOf(template: Template): string {
  return template.map((part) => (typeof part === 'string' ? part : 'x')).join('');
}

function requirePath(path: string, refuse: (rule: string) => never): void {
  if (path === '') refuse('is empty');
  if (path.length > rulePathLengthMax) refuse(`is longer than ${rulePathLengthMax} characters`);
  if (path.includes('+*')) refuse('contains "+*", which is forbidden');
  if (path.slice(0, -1).includes('*')) refuse('may contain "*" only at its end');
  if (/[^/]\+|\+[^/]/.test(path)) refuse('may contain "+" only as a whole segment');
  if (/(?:^|\/)\.\.?(?:\/|$)/.test(path)) refuse('must not contain "." or ".." as a segment');
  if (!path.isWellFormed() || /[^ -~\u0080-\uffff]/.test(path))
    refuse('contains a character that is invalid in request paths');
}
