/** Which roles an administrator is offered. The node decides, and also weighs regions and last days. */

import type { Api } from "../../../api/client";
import { session } from "../../../api/session";
import type { Directory } from "./words";

type Role = Api["RoleEntry"];

const CLASSES = ["open", "internal", "personal", "sensitive"];

const includes = (own: Role, role: Role): boolean =>
  role.rights.every((right) => own.rights.includes(right)) &&
  CLASSES.indexOf(role.class) <= CLASSES.indexOf(own.class) &&
  (own.free_sql || !role.free_sql);

/** One passes on what one holds. Other roles can be given to others, but sensitive ones only if no administrator holds them. */
export function mayGrant({ accounts, roles }: Directory, role: Role, to: string): boolean {
  const named = (grants: Api["GrantEntry"][]): Role[] => roles.filter(({ name }) => grants.some((grant) => grant.role === name));
  const administers = ({ rights }: Role): boolean => rights.includes("administer");
  const me = accounts.find(({ name }) => name === session.me.name);
  // The roles that an identity provider gives are not listed.
  if (!me?.roles.length || named(me.roles).some((own) => includes(own, role))) return true;
  if (to === me.name || administers(role)) return false;
  if (role.class !== "sensitive") return true;
  const lasting = accounts
    .filter((account) => named(account.roles).some(administers))
    .flatMap((account) => account.roles.filter(({ regions, until }) => regions.length === 0 && !until));
  return session.me.area === "all" && !named(lasting).some((held) => includes(held, role));
}
