import { chargeWorkBudget } from './base/work-budget.ts';

/**
 * The caller's identity, used to expand templates in policies and roles. Metadata is stored in Maps so that keys such
 * as `__proto__` are safe.
 */
export interface TemplateIdentity {
  /** The token's entity, or undefined if it has none. */
  readonly entity: TemplateEntity | undefined;
  /** All groups that the entity belongs to, directly or transitively. */
  readonly groups: readonly TemplateGroup[];
  /**
   * True if some identity attributes are unknown. To fail closed, a templated `deny` rule treats an unknown attribute
   * as matching any value.
   */
  readonly isPartial?: boolean;
  /** The identity for `deny` rules, if it has attributes that must not grant access. */
  readonly forDenyRules?: TemplateIdentity;
  /** The login that issued the token. Undefined in policies, and for a token that another token created. */
  readonly login?: TemplateLogin;
}

/**
 * The values available under `identity.login.<accessor>` in a role's template.
 * Clients that share an entity, such as the pods of one service account, each have their own.
 */
export interface TemplateLogin {
  readonly mountAccessor: string;
  /** The metadata that the auth method gave the token. */
  readonly metadata: ReadonlyMap<string, string>;
}

/** The values available under `identity.entity` in a template. */
export interface TemplateEntity {
  readonly id: string;
  /** Undefined if the entity belongs to another namespace than the template. */
  readonly name: string | undefined;
  readonly metadata: ReadonlyMap<string, string>;
  /** The entity's aliases, at most one per auth mount. */
  readonly aliases: readonly TemplateAlias[];
}

/** The values available under `identity.entity.aliases.<accessor>` in a template. */
export interface TemplateAlias {
  readonly id: string;
  readonly name: string;
  readonly mountAccessor: string;
  readonly metadata: ReadonlyMap<string, string>;
  readonly customMetadata: ReadonlyMap<string, string>;
}

/** The values available under `identity.groups` in a template. */
export interface TemplateGroup {
  readonly id: string;
  readonly name: string;
  readonly metadata: ReadonlyMap<string, string>;
}

/** A parsed template: a sequence of literal strings and `{{…}}` identity lookups. */
export type IdentityTemplate = readonly (string | IdentityPlaceholderResolver)[];
/** The identity of a caller without an entity. */
export const emptyIdentity: TemplateIdentity = { entity: undefined, groups: [] };

/** Resolves one placeholder. Returns undefined if the identity lacks the value. */
export type IdentityPlaceholderResolver = (identity: TemplateIdentity) => string | undefined;

/**
 * Parses a string with placeholders such as `{{identity.entity.name}}`.
 *
 * @param fail - Called for unbalanced braces or an unknown placeholder, which could never resolve. Must throw.
 * @returns The template, or undefined if `text` has no placeholders.
 */
export function parseIdentityTemplate(text: string, fail: (rule: string) => never): IdentityTemplate | undefined {
  if (!text.includes('{{') && !text.includes('}}')) return undefined;
  const parts: (string | IdentityPlaceholderResolver)[] = [];
  for (const [at, piece] of text.split('{{').entries()) {
    const [inside = '', after, more] = piece.split('}}');
    if (more !== undefined || (after === undefined) !== (at === 0)) fail('has unbalanced "{{" and "}}"');
    if (after === undefined) parts.push(inside);
    else
      parts.push(
        withWorkCharge(
          parseLookup(inside.trim()) ?? fail(`uses "${inside.trim()}", which is not an identity attribute`),
        ),
        after,
      );
  }
  return parts;
}

/**
 * Counts each placeholder lookup against the request's CPU budget, because a short placeholder can expand to a long
 * value.
 */
function withWorkCharge(lookup: IdentityPlaceholderResolver): IdentityPlaceholderResolver {
  return (identity) => {
    const value = lookup(identity);
    chargeWorkBudget('expanding identity templates', 2_000 + 20 * (value?.length ?? 0));
    return value;
  };
}

const aliasFields = /^identity\.entity\.aliases\.([^.]+)\.(?:(id|name)|(metadata|custom_metadata)\.(.+))$/;
const loginFields = /^identity\.login\.([^.]+)\.metadata\.(.+)$/;
const groupFields = /^identity\.groups\.(ids|names)\.(.+?)\.(?:(id|name)|metadata\.(.+))$/;

/** Reports whether a placeholder's name, without its braces, refers to the token's login. */
export const isLoginPlaceholder = (name: string): boolean => name.trim().startsWith('identity.login.');

function parseLookup(name: string): IdentityPlaceholderResolver | undefined {
  if (name === 'identity.entity.id') return ({ entity }) => entity?.id;
  if (name === 'identity.entity.name') return ({ entity }) => entity?.name;
  const [, key] = /^identity\.entity\.metadata\.(.+)$/.exec(name) ?? [];
  if (key !== undefined) return ({ entity }) => entity?.metadata.get(key);
  const alias = aliasFields.exec(name);
  if (alias !== null) return createAliasLookup(alias);
  const login = loginFields.exec(name);
  if (login !== null) return createLoginLookup(login);
  const group = groupFields.exec(name);
  return group === null ? undefined : createGroupLookup(group);
}

function createAliasLookup([, accessor, attribute, kind, key = '']: RegExpExecArray): IdentityPlaceholderResolver {
  return ({ entity }) => {
    const alias = entity?.aliases.find(({ mountAccessor }) => mountAccessor === accessor);
    if (attribute !== undefined) return attribute === 'id' ? alias?.id : alias?.name;
    return (kind === 'metadata' ? alias?.metadata : alias?.customMetadata)?.get(key);
  };
}

function createLoginLookup([, accessor, key = '']: RegExpExecArray): IdentityPlaceholderResolver {
  return ({ login }) => (login?.mountAccessor === accessor ? login?.metadata.get(key) : undefined);
}

function createGroupLookup([, by, value, attribute, key = '']: RegExpExecArray): IdentityPlaceholderResolver {
  return ({ groups }) => {
    const group = groups.find(({ id, name }) => (by === 'ids' ? id : name) === value);
    if (attribute !== undefined) return attribute === 'id' ? group?.id : group?.name;
    return group?.metadata.get(key);
  };
}
