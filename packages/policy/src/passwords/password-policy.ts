import { LockstepError } from '@lockstep/contract/errors';
import type { PasswordPolicy } from '@lockstep/contract/generate-password';
import { type HclBlock, type HclEntry, parseHcl, quoteTruncated, createPolicySyntaxError } from '../hcl.ts';

/** Minimum password length, as in Vault. Shorter passwords are trivial to guess. */
const passwordLengthMin = 4;
/** Maximum password length, as in Vault. Some databases reject longer passwords. */
const passwordLengthMax = 100;
/** Maximum number of characters in a charset. */
const charsetLengthMax = 1_000;

/**
 * Parses a password policy in Vault's syntax: `length = 24` and blocks such as `rule "charset" { charset = "abc"
 * min-chars = 1 }`. Throws `invalid-input` if it is malformed or unsatisfiable.
 */
export function parsePasswordPolicy(text: string): PasswordPolicy {
  const document = parseHcl(text);
  const refuse = (entry: HclEntry, rule: string): never => {
    throw createPolicySyntaxError(text, entry.at, rule);
  };
  let length = 0;
  const charsets: PasswordPolicy['charsets'][number][] = [];
  for (const entry of document.entries) {
    if (entry.key === 'length') length = parseWholeNumber(entry) ?? refuse(entry, 'length must be a whole number');
    else if (entry.key === 'rule')
      charsets.push(...extractRuleBlocks(entry).map(([name, block]) => parseCharset(name, block, refuse, entry)));
    else refuse(entry, `unknown key ${quoteTruncated(entry.key)} in a password policy; expected length or rule`);
  }
  return validatePolicy({ length, charsets });
}

function validatePolicy(policy: PasswordPolicy): PasswordPolicy {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', `invalid password policy: ${rule}`);
  };
  const { length, charsets } = policy;
  if (charsets.length === 0) refuse('no charset specified');
  if (length < passwordLengthMin || length > passwordLengthMax)
    refuse(`passwords must be between ${passwordLengthMin} and ${passwordLengthMax} characters`);
  const needed = charsets.reduce((sum, { minCount }) => sum + minCount, 0);
  if (needed > length) refuse(`specified rules require at least ${needed} characters but ${length} is specified`);
  return policy;
}

/**
 * Returns the rules in an entry, written as `rule "charset" { … }` in HCL or `"rule": [{ "charset": { … } }]` in JSON.
 */
function extractRuleBlocks({ labels, value }: HclEntry): readonly (readonly [string, HclBlock])[] {
  const [name] = labels;
  if (value.kind === 'block' && name !== undefined) return [[name, value]];
  const items = value.kind === 'list' ? value.items : [value];
  return items.flatMap((item) =>
    item.kind !== 'block'
      ? []
      : item.entries.flatMap((entry) => (entry.value.kind === 'block' ? [[entry.key, entry.value] as const] : [])),
  );
}

function parseCharset(
  name: string,
  block: HclBlock,
  refuse: (entry: HclEntry, rule: string) => never,
  ruleEntry: HclEntry,
): PasswordPolicy['charsets'][number] {
  if (name !== 'charset')
    refuse(ruleEntry, `unrecognized rule type ${quoteTruncated(name)}: only "charset" is supported`);
  let characters = '';
  let minCount = 0;
  for (const entry of block.entries) {
    if (entry.key === 'charset' && entry.value.kind === 'text') characters = entry.value.text;
    else if (entry.key === 'min-chars')
      minCount = parseWholeNumber(entry) ?? refuse(entry, 'min-chars must be a whole number');
    else refuse(entry, `a charset has charset = "…" and min-chars = 1, not ${quoteTruncated(entry.key)}`);
  }
  if (characters === '') refuse(ruleEntry, 'no charset specified');
  if (characters.length > charsetLengthMax) refuse(ruleEntry, `a charset has at most ${charsetLengthMax} characters`);
  if (/\p{C}/u.test(characters)) refuse(ruleEntry, 'a charset must contain only printable characters');
  return { characters, minCount };
}

function parseWholeNumber({ value }: HclEntry): number | undefined {
  return (value.kind === 'number' || value.kind === 'text') && /^\d{1,6}$/.test(value.text)
    ? Number(value.text)
    : undefined;
}
