import { StatusError } from "./status-error.ts";

// Errors that all kinds share, with the messages of the API server. `resource` is, for example, `deployments.apps`.

export function notFound(resource: string, name: string): StatusError {
  return new StatusError(
    404,
    "NotFound",
    `${resource} ${JSON.stringify(name)} not found`,
    details(resource, name),
  );
}

export function alreadyExists(resource: string, name: string): StatusError {
  const message = `${resource} ${JSON.stringify(name)} already exists`;
  return new StatusError(409, "AlreadyExists", message, details(resource, name));
}

export function conflict(resource: string, name: string, why = STALE): StatusError {
  const message = `Operation cannot be fulfilled on ${resource} ${JSON.stringify(name)}: ${why}`;
  return new StatusError(409, "Conflict", message, details(resource, name));
}

const STALE = "the object has been modified; please apply your changes to the latest version and try again";

export function forbidden(resource: string, name: string, why: string): StatusError {
  const target = name === "" ? resource : `${resource} ${JSON.stringify(name)}`;
  return new StatusError(403, "Forbidden", `${target} is forbidden: ${why}`, details(resource, name));
}

export function badRequest(message: string): StatusError {
  return new StatusError(400, "BadRequest", message);
}

/** Controllers do not retry after an error with the cause `NamespaceTerminating`. */
export function namespaceTerminating(resource: string, name: string, namespace: string): StatusError {
  const why = `unable to create new content in namespace ${namespace} because it is being terminated`;
  return new StatusError(403, "Forbidden", `${resource} ${JSON.stringify(name)} is forbidden: ${why}`, {
    ...details(resource, name),
    causes: [
      {
        reason: "NamespaceTerminating",
        message: `namespace ${namespace} is being terminated`,
        field: "metadata.namespace",
      },
    ],
  });
}

export function methodNotAllowed(resource: string, verb: string): StatusError {
  return new StatusError(
    405,
    "MethodNotAllowed",
    `${verb} is not supported on resources of kind ${JSON.stringify(resource)}`,
    details(resource, ""),
  );
}

/** Response to a request for an unknown kind. */
export function noSuchResource(): StatusError {
  return new StatusError(404, "NotFound", "the server could not find the requested resource", {});
}

function details(resource: string, name: string): { name?: string; group?: string; kind: string } {
  const [plural = "", ...group] = resource.split(".");
  return {
    ...(name === "" ? {} : { name }),
    ...(group.length > 0 ? { group: group.join(".") } : {}),
    kind: plural,
  };
}
