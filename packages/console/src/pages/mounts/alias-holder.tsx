import type { JSX } from 'preact';
import { type OwnerKind, readOwner } from '../../api/aliases.ts';
import { asString, type JsonObject } from '../../api/fields.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';

/** Names the entity or group of an alias. It shows the ID while the name is unknown. */
export function AliasHolder({ kind, alias }: { readonly kind: OwnerKind; readonly alias: JsonObject }): JSX.Element {
  const { request } = useSession();
  const id = asString(alias['canonical_id']);
  const [owner] = useQuery(id, () => readOwner(request, kind, id));
  const name = owner.kind === 'loaded' ? asString(owner.value?.value['name']) : '';
  return (
    <>
      {' '}
      It is held by the {kind} <bdi>{name || id}</bdi>, at <code>{asString(alias['mount_path'])}</code>.
    </>
  );
}
