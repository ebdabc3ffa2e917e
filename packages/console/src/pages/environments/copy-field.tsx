import { listReferencedNames, toEditableSecret } from '@lockstep/service/editable-secret';
import { parseOwnedPath } from '@lockstep/service/team-names';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { JsonObject } from '../../api/fields.ts';
import { buildKvPolicyPath, findSecret } from '../../api/kv.ts';
import { type Session, useSession } from '../../api/session.ts';
import { ActionButton } from '../../components/action.tsx';
import { type Row, secretToRows } from '../secret-rows.ts';
import type { ComparedValue } from './value-comparison.tsx';

interface CopyFieldProps {
  readonly field: string;
  /** The form's current input. */
  readonly rows: readonly Row[];
  readonly sources: readonly ComparedValue[];
  readonly target: Pick<ComparedValue, 'mount' | 'path'>;
  /** Receives the running read of the field, in the form of `toEditableSecret`. */
  readonly onCopy: (fields: Promise<JsonObject>) => Promise<void>;
}

/** Buttons that fill in a field from another environment. A value is read only when its button is selected. */
export function CopyFieldButtons({ field, rows, sources, target, onCopy }: CopyFieldProps): JSX.Element {
  const session = useSession();
  const [copied, setCopied] = useState<{ readonly row: Row | undefined; readonly note: string }>();
  const isUnchanged = rows.some(({ key, text }) => key === field && text === copied?.row?.text);
  const read = async (source: ComparedValue): Promise<JsonObject> => {
    setCopied(undefined);
    const { fields, references, version } = await findSecret(session, source.mount, source.path);
    if (!Object.hasOwn(fields, field)) throw new Error(`${source.label} no longer has the field ${field}.`);
    // As in `kv copy --field`: the value contains other fields, and the template could redirect the target's.
    if (Object.hasOwn(references, field)) {
      const others = listReferencedNames(references[field] ?? '').join(', ');
      throw new Error(`Nothing was copied, because ${field} follows ${others}. Enter its value or reference here.`);
    }
    const value = toEditableSecret({ fields: { [field]: fields[field] }, references: {} });
    const isExposed = isOpen(session, source) === true && isOpen(session, target) === false;
    setCopied({
      row: secretToRows(value)[0],
      note: `Filled in from version ${version} in ${source.label}.${isExposed ? ' Every member can read that source.' : ''}`,
    });
    return value;
  };
  return (
    <>
      <div class="buttons">
        {sources.map((source) => (
          <ActionButton key={source.label} onAction={() => onCopy(read(source))}>
            Copy from {source.label}
          </ActionButton>
        ))}
      </div>
      <p class="muted" role="status">
        {isUnchanged ? copied?.note : ''}
      </p>
    </>
  );
}

/** Returns undefined for a secret outside the environments of the visible teams. */
function isOpen({ teams }: Session, { mount, path }: CopyFieldProps['target']): boolean | undefined {
  const owner = parseOwnedPath(buildKvPolicyPath(mount, 'data', path));
  return owner && teams.find(({ name }) => name === owner.team)?.environments[owner.environment]?.open;
}
