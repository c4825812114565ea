// Live pages ask for what is new. Once the page has ended, this says so: what they show would pass for the present.
const showEnded = () => { document.getElementById("ended").hidden = false; };
document.addEventListener("htmx:error", (e) => { if (!e.detail.ctx?.response) showEnded(); });
document.addEventListener("htmx:response:error", (e) => { if (e.detail.ctx.response.status === 410) showEnded(); });

// A page from the browser's back-forward cache would show an old message and old versions.
addEventListener("pageshow", (e) => { if (e.persisted) location.reload(); });

// The second click of a double click may land on the button that replaced the first one, such as Restore after Delete.
document.addEventListener("click", (e) => { if (e.detail > 1 && e.target.closest("button")) e.preventDefault(); }, true);
