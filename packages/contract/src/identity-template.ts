import { chargeWork } from './work-budget.ts';

/** Who asks, as templates in policies and roles need it. Whoever keeps identities gives this; metadata is a Map, so that no name is special. */
export interface TemplateIdentity {
  /** Undefined where the token belongs to nobody. */
  readonly entity: TemplateEntity | undefined;
  /** All that the entity is in, through other groups too. */
  readonly groups: readonly TemplateGroup[];
  /** A missing value may exist elsewhere, so a `deny` rule that needs it fails closed. */
  readonly isPartial?: boolean;
}

export interface TemplateEntity {
  readonly id: string;
  readonly name: string;
  readonly metadata: ReadonlyMap<string, string>;
  /** One for each mount at most. */
  readonly aliases: readonly TemplateAlias[];
}

export interface TemplateAlias {
  readonly id: string;
  readonly name: string;
  readonly mountAccessor: string;
  readonly metadata: ReadonlyMap<string, string>;
  readonly customMetadata: ReadonlyMap<string, string>;
}

export interface TemplateGroup {
  readonly id: string;
  readonly name: string;
  readonly metadata: ReadonlyMap<string, string>;
}

/** A text with `{{…}}` in it: its plain parts, and what is looked up of who asks. */
export type Template = readonly (string | Lookup)[];
/** Who belongs to no entity. */
export const nobody: TemplateIdentity = { entity: undefined, groups: [] };

/** Undefined where who asks has no such thing. */
export type Lookup = (identity: TemplateIdentity) => string | undefined;

/** Undefined for a text without templates. Throws by `refuse` for what can't be looked up, so that nothing is written that never fits anybody. */
export function parseTemplate(text: string, refuse: (rule: string) => never): Template | undefined {
  if (!text.includes('{{') && !text.includes('}}')) return undefined;
  const parts: (string | Lookup)[] = [];
  for (const [at, piece] of text.split('{{').entries()) {
    const [inside = '', after, more] = piece.split('}}');
    if (more !== undefined || (after === undefined) !== (at === 0))
      refuse('has "{{" and "}}" that do not belong together');
    if (after === undefined) parts.push(inside);
    else
      parts.push(
        charged(lookupOf(inside.trim()) ?? refuse(`asks for "${inside.trim()}", which no identity has`)),
        after,
      );
  }
  return parts;
}

/** A short placeholder can expand to a long value, which the caller then has to process. */
function charged(lookup: Lookup): Lookup {
  return (identity) => {
    const value = lookup(identity);
    chargeWork('expanding identity templates', 2_000 + 20 * (value?.length ?? 0));
    return value;
  };
}

const aliasFields = /^identity\.entity\.aliases\.([^.]+)\.(?:(id|name)|(metadata|custom_metadata)\.(.+))$/;
const groupFields = /^identity\.groups\.(ids|names)\.(.+?)\.(?:(id|name)|metadata\.(.+))$/;

function lookupOf(name: string): Lookup | undefined {
  if (name === 'identity.entity.id') return ({ entity }) => entity?.id;
  if (name === 'identity.entity.name') return ({ entity }) => entity?.name;
  const [, key] = /^identity\.entity\.metadata\.(.+)$/.exec(name) ?? [];
  if (key !== undefined) return ({ entity }) => entity?.metadata.get(key);
  const alias = aliasFields.exec(name);
  if (alias !== null) return aliasLookup(alias);
  const group = groupFields.exec(name);
  return group === null ? undefined : groupLookup(group);
}

function aliasLookup([, accessor, own, kind, key = '']: RegExpExecArray): Lookup {
  return ({ entity }) => {
    const alias = entity?.aliases.find(({ mountAccessor }) => mountAccessor === accessor);
    if (own !== undefined) return own === 'id' ? alias?.id : alias?.name;
    return (kind === 'metadata' ? alias?.metadata : alias?.customMetadata)?.get(key);
  };
}

function groupLookup([, by, value, own, key = '']: RegExpExecArray): Lookup {
  return ({ groups }) => {
    const group = groups.find(({ id, name }) => (by === 'ids' ? id : name) === value);
    if (own !== undefined) return own === 'id' ? group?.id : group?.name;
    return group?.metadata.get(key);
  };
}
